# drop-nfs-option: removes `nfs.disable=on`, which is the default, from this node's volumes, and restarts glusterd.
set -eu
# `systemctl stop` would end the bricks too. They go on if glusterd exits by itself.
pid=$(systemctl show --property=MainPID --value glusterd.service)
if [ "$pid" != 0 ]; then kill "$pid"; fi
while systemctl is-active --quiet glusterd.service; do sleep 0.1; done
systemctl stop glusterd.service
trap 'systemctl start glusterd.service' EXIT
for info in /var/lib/glusterd/vols/*/info; do
  if grep -qsxF nfs.disable=on "$info"; then
    others=$(grep -vxF nfs.disable=on "$info")
    printf '%s\n' "$others" | put "$info" 0600
  fi
done
