# retire-node GLUSTERD DEVICE...: keeps a node that has left the cluster from joining again, and deletes its keys.
set -eu
disable() {
  if systemctl is-enabled --quiet "$1" 2>/dev/null; then systemctl disable "$1"; fi
}
if systemctl is-active --quiet corosync.service; then
  echo 'Corosync still runs' >&2
  exit 75
fi
for unit in bricklayer-join bricklayer-supervisor pacemaker corosync-qdevice sbd corosync; do disable "$unit.service"; done
if systemctl is-active --quiet bricklayer-supervisor.service; then systemctl stop bricklayer-supervisor.service; fi
rm -f -- /etc/systemd/system/bricklayer-supervisor.service /etc/systemd/system/pacemaker.service.d/bricklayer.conf \
  /etc/apt/apt.conf.d/60bricklayer /usr/local/lib/bricklayer/supervisor /etc/bricklayer/checks.json \
  /etc/apt/apt.conf.d/61bricklayer /usr/local/lib/bricklayer/dpkg
systemctl stop 'bricklayer-verify-*' 'bricklayer-compare-*'
rm -rf -- /etc/systemd/system/timers.target.wants/bricklayer-verify-* /etc/systemd/system/bricklayer-verify-* \
  /var/lib/bricklayer/verify /usr/local/lib/bricklayer/verify
remove_notifier
systemctl daemon-reload
if [ "$1" = stop ]; then
  disable glusterd.service
  if systemctl is-active --quiet glusterd.service; then systemctl stop glusterd.service; fi
  end_bricks
fi
shift
# The folder can also have files of the administrator.
for device; do rm -f -- /etc/bricklayer/secrets/"$device".*; done
rm -rf -- /var/lib/pacemaker/lrm/secrets /etc/bricklayer/containers /etc/bricklayer/mariadb /etc/bricklayer/samba
rm -f -- /var/lib/pacemaker/cib/cib* /var/lib/bricklayer/drained /etc/corosync/authkey.next
if grep -qs '^# bricklayer:' /etc/corosync/corosync.conf; then rm -f -- /etc/corosync/corosync.conf; fi
sync --file-system /etc/ /var/lib/
# The key goes last, because it shows that something is left.
rm -f -- /etc/corosync/authkey
sync --file-system /etc/
