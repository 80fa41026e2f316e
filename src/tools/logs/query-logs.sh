# query-logs PATH...: prints each of these log files that does not exist.
set -eu
for path; do
  if [ ! -e "$path" ] && [ ! -L "$path" ]; then printf '%s\n' "$path"; fi
done
