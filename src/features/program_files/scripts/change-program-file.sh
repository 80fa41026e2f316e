# change-program-file RESOURCE UNIT ACTION PATH [MODE OWNER]: writes standard input to a file, or deletes the file.
# shellcheck disable=SC2154 # see run.sh
action=$3 path=$4
original=/var/backups/bricklayer$path

note_change() {
  run=$(current_run </dev/null) || exit 75
  mkdir -p -- "${notes%/*}"
  printf %s "$run" >"$notes.$action"
}

# An empty copy shows that the path was new. So no later version is saved, which could be a secret.
save_original() (
  umask 077
  mkdir -p -- "${original%/*}"
  if [ -e "$path" ] || [ -L "$path" ]; then cp -aT -- "$path" "$original~"; else : >"$original~"; fi
  sync --file-system -- "${original%/*}"
  mv -fT -- "$original~" "$original"
)

if [ ! -e "$original" ] && [ ! -L "$original" ]; then save_original; fi
# This script can be killed after the change, and the program can start just before it.
note_change
if [ $# -gt 4 ]; then
  mkdir -p -- "${path%/*}/"
  put "$path" "$5" "$6"
else
  rm -f -- "$path"
fi
case $path in */systemd/system/*) systemctl daemon-reload ;; esac
note_change
