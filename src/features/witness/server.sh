# witness-server query CLUSTER|serve|sign CLUSTER NODE: corosync-qnetd on the witness, which other clusters can use too.
set -eu
database=/etc/corosync/qnetd/nssdb
signed=/var/lib/bricklayer/witness
unit=corosync-qnetd.service

query() {
  if has_key "$database" 'QNetd Cert'; then
    sum=$(authority "$database")
    printf 'authority\t%s\n' "$sum"
    for file in "$signed/$1"/*.pem; do
      if [ -e "$file" ]; then sed -n "1s/^$sum /signed\t/p" "$file"; fi
    done
  fi
  systemctl --quiet is-active "$unit" || return 0
  status=$(corosync-qnetd-tool -s)
  clients=$(corosync-qnetd-tool -l -c "$1")
  printf '%s\n' "$status" | sed -n 's/^TLS:\t*Required.*/tls\trequired/p; s/^Connected clients:\t*/clients\t/p'
  printf 'namesakes\t%s\n' "$(printf '%s\n' "$clients" | grep -c '^ *Node ID ' || :)"
}

serve() {
  # Debian's package does the same when it is installed. The daemon may read the database, but not change it.
  if ! has_key "$database" 'QNetd Cert'; then
    if [ -e "$database" ]; then mv -T --backup=numbered -- "$database" "$database.incomplete"; fi
    corosync-qnetd-certutil -i -G >/dev/null
    chgrp coroqnetd "$database" "$database/cert9.db" "$database/key4.db"
  fi
  mkdir -p "/etc/systemd/system/$unit.d"
  (put "/etc/systemd/system/$unit.d/bricklayer.conf" 0644)
  systemctl --quiet enable "$unit"
  systemctl daemon-reload
  systemctl restart "$unit"
  sync --file-system /etc/ /usr/bin/
}

# A certificate is valid for 100 years, as those of corosync-qnetd-certutil. It begins a year ago, because a computer
# without a battery can boot with an earlier time.
sign() {
  work=$(mktemp -d)
  trap 'rm -rf -- "$work"' EXIT
  base64 -d >"$work/request"
  serial=$(($(od -An -N4 -tu4 /dev/urandom) / 2))
  certutil -C -a -d "$database" -c "${ca:?}" -m "$serial" -w -12 -v 1200 -i "$work/request" -o "$work/certificate"
  printf '%s %s %s\n' "$(authority "$database")" "$2" "$(checksum <"$work/request")" >"$work/all"
  certutil -L -a -d "$database" -n "$ca" >>"$work/all"
  mkdir -p -- "$signed/$1"
  cat "$work/all" "$work/certificate" | put "$signed/$1/$2.pem" 0644
}

case $#-${1-} in
  1-serve | 2-query | 3-sign) "$@" ;;
  *) exit 2 ;;
esac
