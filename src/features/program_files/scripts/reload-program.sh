# reload-program RESOURCE UNIT SECRET...: makes a running unit read its files again.
# shellcheck disable=SC2154 # see run.sh
if ! systemctl --quiet is-active -- "$unit"; then
  echo "$unit has stopped in the meantime" >&2
  exit 75
fi
if [ "$(systemctl show --value -p CanReload -- "$unit")" = no ]; then
  mv -f -- "$notes.reload" "$notes.restart"
  exit
fi
shift 2
began=$(date +%s.%6N)
if ! systemctl reload -- "$unit"; then
  journalctl --sync
  journalctl -q -o cat --since "@$began" "_SYSTEMD_UNIT=$unit" | cause "$@" >&2
  exit 1
fi
rm -f -- "$notes.reload"
