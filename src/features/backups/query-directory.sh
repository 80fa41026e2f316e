# query-directory DIRECTORY: prints `missing`, or `local` if it is on a disk of this node. A network share prints nothing.
set -eu
# A share whose server is down would not answer.
status=0
timeout -s KILL 5 test -d "$1" || status=$?
if [ "$status" = 1 ]; then
  echo missing
elif [ "$status" = 0 ] && timeout -s KILL 5 df -l -- "$1" >/dev/null 2>&1; then
  echo local
fi
