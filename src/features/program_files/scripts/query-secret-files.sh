# query-secret-files PATH...: prints the files with the passwords of users and the keys of the proxy, and each PATH that is a regular file.
set -eu
for path in /etc/bricklayer/mariadb/*/passwords/* /etc/bricklayer/samba/passwords/* \
  /etc/bricklayer/proxy/certificates/* "$@"; do
  if [ -f "$path" ] && [ ! -L "$path" ]; then printf '%s\n' "$path"; fi
done
