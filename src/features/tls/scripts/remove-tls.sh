# remove-tls: deletes all keys and certificates that bricklayer has installed.
set -eu
for path in $(tls_files); do rm -rf --one-file-system -- "$path"; done
sync --file-system /etc/ /usr/lib/
