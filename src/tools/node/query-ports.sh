# query-ports HOST:PORT[/udp]...: tries to connect to each port, in parallel, and prints the result.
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
  port=${2##*:}
  # Only bash can open a connection on every distribution without an additional package. A host answers a UDP packet
  # only if no program listens, and at most once a second.
  # shellcheck disable=SC2016 # bash expands it, from its arguments
  case $port in
    */udp)
      probe='exec 3<>"/dev/udp/$1/$2"; while echo >&3; do read -t 0.3 <&3 || [ $? -gt 128 ] || break; done; exit 1'
      ;;
    *) probe='exec 3<>"/dev/tcp/$1/$2"' ;;
  esac
  output=$(timeout 2 bash -c "$probe" bash "$host" "${port%/udp}" 2>&1) || status=$?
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
