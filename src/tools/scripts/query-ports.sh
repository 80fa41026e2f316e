# query-ports HOST:PORT...: tries to connect to each port, in parallel, and prints the result.
set -eu
if ! command -v bash >/dev/null; then
  echo 'bash is not installed' >&2
  exit 127
fi
query() {
  host=${2%:*}
  host=${host#[}
  host=${host%]}
  status=0
  # Only bash can open a connection on every distribution without an additional package.
  # shellcheck disable=SC2016 # bash expands it, from its arguments
  output=$(timeout 2 bash -c 'exec 3<>"/dev/tcp/$1/$2"' bash "$host" "${2##*:}" 2>&1) || status=$?
  case $status:$output in
    0:*) answer=open ;;
    *'Connection refused'*) answer=refused ;;
    *'ame or service not known'* | *'name resolution'* | *'No address associated'*) answer=unresolved ;;
    *) answer=silent ;;
  esac
  printf '%s\t%s\t%s\n' "$1" "$2" "$answer"
}
{
  number=0
  for target; do
    query "$number" "$target" &
    number=$((number + 1))
  done
  wait
} | sort -n | cut -f 2-
