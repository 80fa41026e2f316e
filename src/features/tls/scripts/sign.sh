# Creates keys and certificates.
# shellcheck disable=SC2154 # see files.sh

# sign GENERATION DAYS NAME EXTENSION...: prints a new key and its certificate. With the generation `self`, the key signs
# its own certificate.
#
# The certificate is valid from the year 2000, because a node whose clock is behind would reject one that is valid from
# now. Before OpenSSL 3.4, only `openssl ca` can set that date.
sign() (
  authority=$tls_folder/authority-$1.pem is_root=false days=$2 name=$3
  if [ "$1" = self ]; then is_root=true; fi
  shift 3
  umask 077
  scratch=$(mktemp -d /run/bricklayer-tls.XXXXXXXXXX) || exit
  trap 'rm -rf -- "$scratch"' EXIT
  trap 'exit 143' HUP INT TERM
  cd "$scratch" || exit
  : >index
  printf '%s\n' '[req]' 'distinguished_name = policy' '[policy]' 'commonName = supplied' \
    '[signer]' 'database = index' 'new_certs_dir = .' 'rand_serial = yes' 'default_md = sha256' 'policy = policy' \
    '[extensions]' 'subjectKeyIdentifier = hash' 'authorityKeyIdentifier = keyid' "$@" >config
  if $is_root; then
    set -- -selfsign -keyfile key
    authority=certificate
  else
    set -- -cert "$authority" -keyfile "$authority"
  fi
  {
    openssl req -config config -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -subj "/CN=$name" \
      -out request &&
      openssl ca -config config -name signer -batch -notext -extensions extensions -startdate 20000101000000Z \
        -days "$days" "$@" -in request -out certificate &&
      openssl verify -trusted "$authority" certificate
  } >log 2>&1 || {
    echo "the certificate for $name was not created: $(tail -n 2 log | tr '\n' ' ')" >&2
    exit 1
  }
  cat key certificate
)

# sign_leaf GENERATION DAYS NAME ALTERNATIVE_NAMES [USAGE]: the authorities follow, for clients that have only the root.
sign_leaf() {
  sign "$1" "$2" "$3" 'basicConstraints = critical, CA:FALSE' 'keyUsage = critical, digitalSignature' \
    "extendedKeyUsage = ${5:-serverAuth, clientAuth}" "subjectAltName = $4" || return
  set -- "$tls_folder/authority-$1.pem"
  if is_deep "$1"; then certificates "$1"; else openssl x509 -in "$1"; fi
}

# install_certificate USE GENERATION DAYS NAME ALTERNATIVE_NAMES: the key and the certificate are in one file, so that a
# power cut cannot separate them.
install_certificate() {
  # The internet may reach the proxy, so GlusterFS must not accept its key.
  if [ "$1" = proxy ]; then set -- "$@" serverAuth; fi
  text=$(shift && sign_leaf "$@")
  if [ "$1" = postgresql ]; then set -- "$1" 0640 root:postgres; else set -- "$1" 0600 root:root; fi
  printf '%s\n' "$text" | put "$tls_folder/$1.pem" "$2" "$3"
  if [ "$1" = proxy ] && systemctl --quiet is-active bricklayer-proxy; then systemctl reload bricklayer-proxy; fi
}

