# retire-node GLUSTERD DEVICE...: keeps a node that has left the cluster from joining again, and deletes its keys.
set -eu
disable() {
  if systemctl is-enabled --quiet "$1" 2>/dev/null; then systemctl disable "$1"; fi
}
if systemctl is-active --quiet corosync.service; then
  echo 'Corosync still runs' >&2
  exit 75
fi
for unit in bricklayer-join pacemaker corosync-qdevice sbd corosync; do disable "$unit.service"; done
remove_owned
prune_runtimes /usr/local/lib/bricklayer/agent
prune_runtimes /usr/local/lib/bricklayer/python
if [ "$1" = stop ]; then
  disable glusterd.service
  if systemctl is-active --quiet glusterd.service; then systemctl stop glusterd.service; fi
  end_bricks
fi
shift
# The folder can also have files of the administrator.
for device; do rm -f -- /etc/bricklayer/secrets/"$device".*; done
rm -rf -- /var/lib/pacemaker/lrm/secrets
rm -f -- /var/lib/pacemaker/cib/cib* /var/lib/bricklayer/drained /etc/corosync/authkey.next
if grep -qs '^# bricklayer:' /etc/corosync/corosync.conf; then rm -f -- /etc/corosync/corosync.conf; fi
sync --file-system /etc/ /var/lib/
# The key goes last, because it shows that something is left.
rm -f -- /etc/corosync/authkey
sync --file-system /etc/
