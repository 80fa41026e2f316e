# stop-gluster: stops glusterd, the bricks and the self-heal daemon.
set -eu
systemctl stop glusterd.service
end_bricks
