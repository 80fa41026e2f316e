# make-logs USER:PATH...: creates empty log files, and keeps the content of existing ones.
set -eu
for log; do
  user=${log%%:*} path=${log#*:}
  mkdir -p -- "${path%/*}"
  # The user can write to the folder, so root must not follow a link there.
  (umask 027 && setpriv --reuid "$user" --regid "$user" --init-groups -- touch -- "$path")
  sync -- "${path%/*}"
done
