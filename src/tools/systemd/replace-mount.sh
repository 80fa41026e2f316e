# replace-mount UNIT PATH MODE: stops the mount, writes its unit file from standard input, and starts the mount now and
# at every boot. With this order, an interruption leaves the mount stopped, which bricklayer notices. It would not
# notice an old mount that is still active with a new unit file.
set -eu
status=0
systemctl stop -- "$1" || status=$?
# Exit status 5 means that the unit does not exist, so there is nothing to stop.
case $status in 0 | 5) ;; *) exit "$status" ;; esac
put "$2" "$3"
systemctl daemon-reload
systemctl enable --now -- "$1"
