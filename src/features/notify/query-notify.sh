# query-notify: prints the channels of this node, and the results of their deliveries.
set -eu
run=/run/bricklayer/notify
for file in /etc/bricklayer/notify/*.*; do
  [ -e "$file" ] || continue
  name=${file##*/}
  channel=${name%%.*}
  worked=/var/lib/bricklayer/notify/worked.$channel
  printf 'file\t%s\t%s\n' "$channel" "${name#*.}"
  if [ ! -e "$worked" ] || [ -n "$(find "$file" -newer "$worked")" ]; then printf 'untested\t%s\t-\n' "$channel"; fi
  if reason=$(cat -- "$run/failed.$channel" 2>/dev/null); then printf 'failed\t%s\t%s\n' "$channel" "$reason"; fi
done
if [ -e "$run/queues" ]; then
  cat -- "$run/queues"
  printf 'round\t-\t%s\n' "$(($(date +%s) - $(stat -c %Y -- "$run/queues")))"
fi
