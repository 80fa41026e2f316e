# remove-mount UNIT PATH: stops the mount, and removes its unit file.
set -eu
if [ ! -e "$2" ]; then exit 0; fi
systemctl disable --now -- "$1"
rm -f -- "$2"
sync -- "${2%/*}/"
systemctl daemon-reload
