# stop-gluster: stops glusterd, the bricks and the self-heal daemon, and syncs the bricks.
set -eu
systemctl stop glusterd.service
end_bricks
# GlusterFS neither syncs nor marks what is appended to a file, so a power cut would leave this replica short. A node
# with a dead disk must still be able to stop.
sed -n 's/^path=//p' /var/lib/glusterd/vols/*/bricks/* 2>/dev/null | sort -u | while read -r brick; do
  [ ! -d "$brick/.glusterfs" ] || sync --file-system "$brick" || :
done
