# reboot-node FOLDER ID: records the current boot, and reboots the node in a moment, after the reply has been sent.
set -eu
folder=$1 id=$2
if systemctl is-active --quiet bricklayer-reboot.service; then exit; fi
mkdir -p -- "$folder"
read -r boot </proc/sys/kernel/random/boot_id
echo "$id $boot" | put "$folder/reboot" 0600
# The unit stays active until the shutdown stops it.
systemd-run --quiet --collect --unit=bricklayer-reboot /bin/sh -c 'sleep 3 && systemctl reboot && sleep 600'
