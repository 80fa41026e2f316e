# query-removed: prints the record of each removed service.
set -eu
for file in /var/lib/bricklayer/removed/*; do
  [ -f "$file" ] || continue
  text=$(tr -d '\t\n' <"$file")
  printf '%s\t%s\n' "${file##*/}" "$text"
done
