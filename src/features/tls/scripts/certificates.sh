# certificates query | certificates renew DAYS_LEFT DAYS: prints the records of the certificates, or replaces those with
# fewer days left. A new one has the names and the authority of the old one.
# shellcheck disable=SC2154 # see files.sh
set -eu
export LC_ALL=C

# A run of bricklayer may be changing the authority. None can begin while this has the lock of the lease.
exclude_runs() {
  mkdir -p /run/bricklayer
  umask 077
  exec 9>>/run/bricklayer/lock
  flock 9
  read -r uptime _ </proc/uptime
  if { read -r _ lease_end </run/bricklayer/lease; } 2>/dev/null && [ "$lease_end" -gt "${uptime%.*}" ]; then exit 0; fi
}

# GlusterFS reads its file for each connection, and the unit of MariaDB looks for a new one itself.
reload_postgresql() {
  for lock in /var/run/postgresql/.s.PGSQL.*.lock; do
    if { read -r pid <"$lock" && grep -qF bricklayer/postgresql/ "/proc/$pid/cmdline"; } 2>/dev/null &&
      grep -qsx postgres "/proc/$pid/comm"; then
      kill -HUP "$pid"
    fi
  done
}

renew() {
  exclude_runs
  all=$(print_records)
  echo "$all" | while read -r kind use signer end _; do
    if [ "$kind" != certificate ] || [ "$end" -gt $(($(date +%s) + $1 * 86400)) ]; then continue; fi
    old=$(openssl x509 -in "$tls_folder/$use.pem" -noout -subject -nameopt RFC2253 -ext subjectAltName)
    install_certificate "$use" "$signer" "$2" "$(echo "$old" | sed -n 's/^subject=CN=//p')" \
      "$(echo "$old" | sed -n '/^ /{s/IP Address:/IP:/g; s/ //g; p}')"
    echo "renewed the certificate for $use"
    if [ "$use" = postgresql ]; then reload_postgresql; fi
  done
}

case $1 in
  query) print_records ;;
  renew) renew "$2" "$3" ;;
esac
