# make-authkey: creates Corosync's authentication key, unless it exists.
set -eu
key=/etc/corosync/authkey
if [ -e "$key" ] || [ -L "$key" ]; then exit 0; fi
# 2048 bits, like the keys from corosync-keygen(8).
head -c 256 /dev/urandom | put "$key" 0400
