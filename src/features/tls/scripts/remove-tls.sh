# remove-tls: deletes all keys and certificates that bricklayer has installed.
set -eu
systemctl stop 'bricklayer-certificates.*'
for path in $(tls_files); do rm -rf --one-file-system -- "$path"; done
systemctl daemon-reload
sync --file-system /etc/ /usr/lib/
