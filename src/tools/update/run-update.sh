# run-update FOLDER ID: starts the shell command on standard input. It runs as a unit, so that a lost connection does not
# interrupt a package manager.
set -eu
folder=$1 id=$2
if systemctl is-active --quiet bricklayer-update.service; then
  echo 'another update is running' >&2
  exit 75
fi
mkdir -p -- "$folder"
chmod 700 -- "$folder"
cd -- "$folder"
rm -f status log
cat >script
cat >run <<'RUN'
sh -e script >log 2>&1
status=$?
sync -f /etc /usr /var/lib
echo "$status" >status.new && sync status.new && mv status.new status && sync .
RUN
echo "$id" | put "$folder/update" 0600
# needrestart would restart this unit, and so the command, after an update of the C library.
systemd-run --quiet --collect --unit=bricklayer-update --working-directory="$folder" \
  --setenv=HOME=/root --setenv=DEBIAN_FRONTEND=noninteractive --setenv=NEEDRESTART_SUSPEND=1 /bin/sh run
