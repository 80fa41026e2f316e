# query-verify: prints the jobs, schedules and results of comparisons on this node.
set -eu
line() { printf '%s\t%s\t%s\n' "$1" "$volume" "$2"; }
show() {
  [ -e "$folder/$1" ] || return 0
  text=$(tr -d '\000\t\n' <"$folder/$1")
  line "$1" "${text:--}"
}

# A job writes its result, then its progress, and then it ends. So they are read in the opposite order.
for folder in /run/bricklayer/verify-*; do
  [ -d "$folder" ] || continue
  volume=${folder#*/verify-}
  if systemctl is-active --quiet "bricklayer-compare-$volume.service"; then line running -; fi
  show job
done
for folder in /var/lib/bricklayer/verify/*; do
  [ -d "$folder" ] || continue
  volume=${folder##*/}
  timer=bricklayer-verify-$volume.timer
  line stored -
  show result
  show schedule
  if [ -e "$folder/schedule" ] && systemctl is-enabled --quiet "$timer" && systemctl is-active --quiet "$timer"; then
    since=$(stat -c %Y -- "$folder/last-full" 2>/dev/null || stat -c %Y -- "$folder/schedule")
    line timer "$(($(date +%s) - since))"
  fi
done
