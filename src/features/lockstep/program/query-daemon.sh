# query-lockstep-daemon VOLUME: prints whether the daemon has missed its heartbeat, and what last kept a resync from
# going on. Then prints the progress of a resync, and why it is a full one, and the errors of the disk.
set -u
volatile=/run/bricklayer/lockstep-$1
hangs=false problem=-
read -r now _ </proc/uptime
{
  if read -r beat <"$volatile/heartbeat" && [ "$((${now%.*} - beat))" -gt 10 ]; then hangs=true; fi
  read -r problem <"$volatile/problem"
} 2>/dev/null
printf '%s\t%s\n' "$hangs" "${problem:--}"
for name in progress reason; do
  line=''
  { read -r line <"$volatile/$name"; } 2>/dev/null
  [ -z "$line" ] || printf '%s\t%s\n' "$name" "$line"
done
for name in disk loss; do
  if { read -r time line <"/var/lib/bricklayer/lockstep/$1/$name"; } 2>/dev/null; then
    printf '%s\t%s %s %s\n' "$name" "$time" "$(($(date +%s) - time))" "$line"
  fi
done
if [ -e "/var/lib/bricklayer/lockstep/$1/unmountable" ]; then printf 'unmountable\t-\n'; fi
if [ -e "$volatile/slow" ]; then printf 'slow\t-\n'; fi
if [ -e "$volatile/untouched" ]; then printf 'untouched\t-\n'; fi
if { read -r _ line <"$volatile/undecided"; } 2>/dev/null && [ -n "$line" ]; then
  printf 'defect\tundecided %s\n' "$line"
fi
for file in "$volatile"/defects/*; do
  [ -e "$file" ] || continue
  line=''
  case $file in *~) { read -r line <"$volatile/unrepaired"; } 2>/dev/null ;; esac
  name=${file##*/}
  printf 'defect\t%s %s\n' "${name%%[.~]*}" "$line"
done
