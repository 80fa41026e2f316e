# query-node-path PATH: prints `missing`, `local`, `remote`, or `silent` if its file system fails or does not answer.
set -eu
# A call on a NAS that hangs may outlast a kill. It must not keep the connection open.
# shellcheck disable=SC2016 # expanded by the inner shell
timeout -s KILL 3 sh -c '
  error=$(LC_ALL=C stat --file-system -- "$0" 2>&1) || case $error in
    *"No such file or directory" | *"Not a directory") exit 10 ;;
    *) exit 1 ;;
  esac
  df --local -- "$0" || exit 11' "$1" </dev/null >/dev/null 2>&1 && status=0 || status=$?
case $status in
  0) echo local ;;
  10) echo missing ;;
  11) echo remote ;;
  *) echo silent ;;
esac
