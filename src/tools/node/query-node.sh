# query-node PACKAGE...: prints the operating system, the clock, the memory and the installed packages of the node.
set -eu
ID=unknown VERSION_ID=- ID_LIKE=
# shellcheck source=/dev/null
if [ -r /etc/os-release ]; then . /etc/os-release; fi
case " $ID $ID_LIKE " in
  *' debian '*) family=debian ;;
  *' rhel '* | *' fedora '* | *' centos '*) family=redhat ;;
  *) family=other ;;
esac
read -r hostname </proc/sys/kernel/hostname
read -r uptime _ </proc/uptime
read -r _ memory _ </proc/meminfo
# In a container, /proc/meminfo can show the memory of the host.
limit=max
if [ -r /sys/fs/cgroup/memory.max ]; then read -r limit </sys/fs/cgroup/memory.max; fi
if [ "$limit" != max ] && [ "$((limit / 1024))" -lt "$memory" ]; then memory=$((limit / 1024)); fi
hold=no
if grep -qsx '# bricklayer: hold' /usr/sbin/policy-rc.d; then hold=yes; fi
printf 'os\t%s %s\nfamily\t%s\nhostname\t%s\n' "$ID" "$VERSION_ID" "$family" "$hostname"
printf 'clock\t%s\nuptime\t%s\nmemory\t%s\nhold\t%s\n' "$(date +%s.%N)" "$uptime" "$memory" "$hold"
if [ "$(id -u)" != 0 ]; then printf 'user\t%s\n' "$(id -un)"; fi
if command -v clustat >/dev/null; then printf 'rgmanager\tyes\n'; fi
[ $# -gt 0 ] || exit 0

# The package tools fail if a single name is unknown. So ignore the exit status, and use the lines that they print.
case $family in
  debian) known=$(dpkg-query -W -f '${db:Status-Abbrev}|${Package}|${Version}\n' -- "$@" 2>/dev/null || :) ;;
  redhat) known=$(rpm -q --qf 'ii |%{NAME}|%{EVR}\n' -- "$@" || :) ;;
  *) known= ;;
esac
# Unlike `read`, word splitting needs no system call for each byte.
set -f
IFS='
'
for name; do
  version=-
  for line in $known; do
    # The second letter is the current state, `i` for installed. A third letter reports an error.
    case $line in ?"i |$name|"*) version=${line##*|} ;; esac
  done
  printf 'package\t%s\t%s\n' "$name" "$version"
done
