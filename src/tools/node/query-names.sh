# query-names NAME...: prints the addresses of each host name. The names are resolved in parallel, so that a name server
# that does not answer causes only one timeout.
set -eu
query() {
  found=$(getent ahosts "$2" | cut -d ' ' -f 1 | sort -u | tr '\n' ' ')
  found=${found% }
  printf '%s\t%s\t%s\n' "$1" "$2" "${found:--}"
}
{
  number=0
  for name; do
    query "$number" "$name" &
    number=$((number + 1))
  done
  wait
} | sort -n | cut -f 2-
