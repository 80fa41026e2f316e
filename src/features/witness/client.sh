# witness-client query|reach HOST|request CLUSTER|install: the certificate with which a node gets the witness's vote.
set -eu
database=/etc/corosync/qdevice/net/nssdb
next=$database.next
own='Cluster Cert'

expiry() {
  time=$(TZ=UTC certutil -L -d "$database" -n "$1" | sed -n 's/^ *Not After *: //p' | head -n 1)
  date -u -d "${time:?}" +%s
}

query() {
  if has_key "$database" "$own"; then
    name=$(certutil -L -d "$database" -n "$own" | sed -n 's/^ *Subject: "CN=\(.*\)"$/\1/p' | head -n 1)
    end=$(expiry "$own")
    authority_end=$(expiry "${ca:?}")
    printf 'cluster\t%s\nauthority\t%s\n' "$name" "$(authority "$database")"
    printf 'expires\t%s\nauthority-expires\t%s\n' "$end" "$authority_end"
  fi
  if [ -s "$next/request.pem" ]; then printf 'request\t%s\n' "$(checksum <"$next/request.pem")"; fi
}

reach() {
  # shellcheck disable=SC2016 # expanded by the inner shell
  if timeout 4 bash -c ': <>"/dev/tcp/$1/5403"' bash "$1" 2>/dev/null; then echo open; else echo closed; fi
}

# The request appears last, so it proves that the key is on the disk.
request() {
  if [ -s "$next/request.pem" ]; then return; fi
  mkdir -p -- "${next%/*}"
  rm -rf -- "$next"
  mkdir -m 700 -- "$next"
  certutil -N -d "$next" --empty-password
  head -c 64 /dev/urandom >"$next/noise"
  text=$(certutil -R -a -d "$next" -s "CN=$1" -g 3072 -z "$next/noise")
  rm -- "$next/noise"
  sync --file-system -- "$next"
  printf '%s\n' "$text" | put "$next/request.pem" 0600
}

# import NUMBER NICKNAME FLAGS: adds one of the certificates in $signed to the next database.
import() {
  while certutil -D -d "$next" -n "$2" 2>/dev/null; do :; done
  printf '%s\n' "$signed" | awk -v wanted="$1" '/^-----BEGIN/ { seen++ } seen == wanted' |
    certutil -A -a -d "$next" -n "$2" -t "$3"
}

install() {
  signed=$(base64 -d)
  if [ ! -s "$next/request.pem" ]; then return; fi
  import 1 "$ca" CT,c,c
  import 2 "$own" ,,
  if ! has_key "$next" "$own"; then
    echo 'the witness has signed another request than that of this node' >&2
    exit 1
  fi
  systemctl stop corosync-qdevice.service
  rm -rf -- "$database" "$next/request.pem"
  mv -T -- "$next" "$database"
  sync --file-system -- "$database"
}

case $#-${1-} in
  1-query | 1-install | 2-reach | 2-request) "$@" ;;
  *) exit 2 ;;
esac
