# shellcheck shell=bash
# Runs a name server and Pebble, an ACME authority for tests, on the admin host.

readonly ACME_PORT=14000 ACME_ADMIN_PORT=15000

lab_names() {
  local dir=$LAB_DIR/repository/names address=${SUBNET[management]}.1 node name
  need_lab
  case ${1-} in
    on)
      [[ -e $dir/root.pem ]] || names_start "$dir" "$address"
      for node in "${@:2}"; do
        (node_in "$node" sh -ec "echo nameserver $address >/etc/resolv.conf && sync /etc/resolv.conf")
      done
      echo "{server: \"https://$address:$ACME_PORT/dir\", trust: {file: $dir/trust.pem}}"
      ;;
    add) for name in "${@:3}"; do echo "$name $2"; done >>"$dir/records" ;;
    root) cat "$dir/root.pem" ;;
    issued) grep -c 'Issued certificate serial' "$dir/log" || true ;;
    *) die "usage: lab names on NODE...|add ADDRESS NAME...|root|issued" ;;
  esac
}

# Pebble makes a new root at each start. Its own port has another certificate, and `trust.pem` has both.
names_start() (
  local dir=$1 address=$2
  umask 077
  mkdir -p "$dir"
  admin_certificate "$@"
  cat >"$dir/pebble.json" <<JSON
{"pebble": {"listenAddress": "$address:$ACME_PORT", "managementListenAddress": "$address:$ACME_ADMIN_PORT",
  "certificate": "$dir/cert.pem", "privateKey": "$dir/key.pem", "httpPort": 80, "tlsPort": 443}}
JSON
  : >"$dir/records"
  admin_daemon "$dir/dns.log" 53 /usr/bin/python3 "$LAB_HOME/names.py" "$address" "$dir/records"
  admin_daemon "$dir/log" "$ACME_ADMIN_PORT" env -i PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 /usr/bin/pebble \
    -config "$dir/pebble.json" -dnsserver "$address:53"
  nsenter --net="/run/netns/$(admin_ns)" -- curl -fsS --noproxy '*' --cacert "$dir/cert.pem" \
    -o "$dir/root.pem" "https://$address:$ACME_ADMIN_PORT/roots/0"
  cat "$dir/cert.pem" "$dir/root.pem" >"$dir/trust.pem"
)
