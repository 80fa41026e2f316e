# check-mariadb-settings: prints why the server would not start with the settings on standard input.
set -eu
cd /
place=$(mktemp -d /run/bricklayer-settings.XXXXXXXXXX)
trap 'rm -rf -- "$place"' EXIT
cat >"$place/my.cnf"
chown -R mysql: -- "$place"
status=0
# Without `--verbose`, it ignores unknown names. A bad value for a plugin does not change the exit status.
said=$(as_mysql /usr/sbin/mariadbd --defaults-file="$place/my.cnf" --datadir="$place" --help --verbose 2>&1 >/dev/null) ||
  status=$?
if [ "$status" -ne 0 ] || printf '%s\n' "$said" | grep -q 'Error while setting\|Parsing options for plugin'; then
  printf '%s\n' "${said:-mariadbd has exit status $status}" | first_error
fi
