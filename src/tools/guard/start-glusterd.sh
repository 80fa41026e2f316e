# start-glusterd HOST:BRICK...: starts and enables glusterd. The guard does not wait for these bricks of other nodes,
# which are stopped and list nothing to heal. That can change, so it holds only for this start.
set -eu
mkdir -p /run/bricklayer
trap 'rm -f /run/bricklayer/stopped-bricks' EXIT
trap 'exit 1' HUP INT TERM
printf '%s\n' "$@" >/run/bricklayer/stopped-bricks
systemctl enable --now glusterd.service
