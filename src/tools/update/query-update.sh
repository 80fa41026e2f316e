# query-update FOLDER ID: prints how far the update and the reboot with this ID have come.
set -eu
folder=$1 id=$2

text_of() { if [ -e "$folder/$1" ]; then cat -- "$folder/$1"; fi; }
last_line() { if [ -e "$folder/log" ]; then tail -c 2000 -- "$folder/log" | tr '\r\t' '\n ' | grep . | tail -n 1; fi; }
report() {
  line=$(last_line | tr -cd '[:print:]')
  printf '%s\t%s\n' "$1" "${line:--}"
  exit
}
is_active() {
  state=$(systemctl show --property=ActiveState --value "$1") || exit
  [ "$state" != inactive ] && [ "$state" != failed ]
}

read -r boot </proc/sys/kernel/random/boot_id
reboot=$(text_of reboot)
case $reboot in
  "$id $boot")
    if [ "$(systemctl is-system-running)" = stopping ] || is_active bricklayer-reboot.service ||
      [ "$(systemctl is-system-running)" = stopping ]; then
      report rebooting
    fi
    ;;
  "$id "*) report rebooted ;;
esac
if is_active bricklayer-update.service; then report running; fi
update=$(text_of update)
status=$(text_of status)
if [ "$update" != "$id" ]; then report new; fi
report "${status:-interrupted}"
