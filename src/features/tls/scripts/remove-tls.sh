# remove-tls: deletes all keys and certificates that bricklayer has installed.
set -eu
for path in $(tls_links); do rm -f -- "$path"; done
remove_owned
sync --file-system /etc/ /usr/lib/
