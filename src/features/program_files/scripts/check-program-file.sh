# check-program-file PATH MODE OWNER public|secret: compares a file with standard input.
set -eu
path=$1 owner=$3
case $owner in *:) owner=$owner$(id -gn -- "${owner%:}" 2>/dev/null) || : ;; esac
case $owner in [0-9]*) form=%u ;; *) form=%U ;; esac
case ${owner#*:} in [0-9]*) form=$form:%g ;; *) form=$form:%G ;; esac
if [ -L "$path" ]; then
  echo link
elif [ ! -e "$path" ]; then
  echo absent
elif [ ! -f "$path" ]; then
  echo other
elif [ "$(stat -c "%04a $form" -- "$path")" = "$2 $owner" ] && [ "$(sha256sum)" = "$(sha256sum <"$path")" ]; then
  echo same
else
  echo differs
  # The old text can be a secret, even if the new one is not.
  if [ "$4" = public ]; then
    setpriv --reuid=65534 --regid=65534 --clear-groups head -c 1048576 -- "$path" 2>/dev/null || :
  fi
fi
