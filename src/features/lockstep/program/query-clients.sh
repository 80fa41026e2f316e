# query-lockstep-clients VOLUME MOUNT_POINT HOST...: prints what this node knows against moving the volume to lockstep,
# or nothing. The hosts are those of the bricks.
#
#   mount PATH       the volume is also mounted there
#   client ADDRESS   another machine is connected to a brick of this node
set -u
# A plan asks before it knows that the volume has moved.
if [ -e "/var/lib/bricklayer/lockstep/$1/record" ]; then exit 0; fi
volume=$1 mount_point=$(readlink -m -- "$2")
shift 2

awk -v volume="$volume" -v own="$mount_point" '
  $3 == "fuse.glusterfs" && $1 ~ ":/*" volume "(/|$)" && $2 != own { print "mount " $2 }' /proc/mounts

known=$(for host; do getent ahosts "$host" | cut -d ' ' -f 1; done | tr '\n' ' ')
for file in /var/run/gluster/vols/"$volume"/*.pid; do
  { read -r pid <"$file"; } 2>/dev/null || continue
  ss -Htnp state established 'dport != 24007' | awk -v pid="pid=$pid," -v known=" $known 127.0.0.1 ::1 " '
    function address(end) { gsub(/^\[(::ffff:)?|\]?:[0-9]+$/, "", end); return end }
    index($0, pid) && address($4) != address($3) && !index(known, " " address($4) " ") { print "client " address($4) }'
done
