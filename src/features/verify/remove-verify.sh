# remove-verify VOLUME schedule|all: removes the timer of a volume's comparisons, or all that they have left.
set -eu
units=/etc/systemd/system name=bricklayer-verify-$1
stop() { if systemctl is-active --quiet "$1"; then systemctl stop "$1"; fi; }
stop "$name.timer"
rm -f -- "$units/timers.target.wants/$name.timer" "$units/$name.timer" "$units/$name.service"
systemctl daemon-reload
sync --file-system /etc/
# The stored files go last, because they show that something is left.
rm -f -- "/var/lib/bricklayer/verify/$1/schedule"
if [ "$2" = all ]; then
  stop "bricklayer-compare-$1.service"
  rm -rf --one-file-system -- "/run/bricklayer/verify-$1" "/var/lib/bricklayer/verify/$1"
fi
