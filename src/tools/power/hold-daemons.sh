# hold-daemons on|off FILE UNIT...: keeps the units from starting, also at boot, or lets them start again.
#
# A condition leaves them enabled or disabled, as they were. Standard input has its drop-in. It depends on FILE, so that
# switches all units at once.
set -eu
switch=$1 file=$2 drop_in=$(cat)
shift 2
for unit; do
  folder=/etc/systemd/system/$unit.d
  if [ "$switch" = on ]; then
    mkdir -p -- "$folder"
    printf '%s\n' "$drop_in" | put "$folder/bricklayer-hold.conf" 0644
  elif [ -d "$folder" ]; then
    rm -f -- "$folder/bricklayer-hold.conf"
    rmdir --ignore-fail-on-non-empty -- "$folder"
  fi
done
systemctl daemon-reload
if [ "$switch" = on ]; then
  echo '# bricklayer: the daemons of the cluster do not start while this file exists' | put "$file" 0644
else
  # These daemons have kept running, and their units may have other addresses now.
  systemctl try-restart 'bricklayer-lockstep-*.service'
  rm -f -- "$file"
fi
