# Reads keys and certificates. A key is only ever in a file of root, in a variable or in a pipe.
# shellcheck disable=SC2154 # see files.sh

need_openssl() {
  if command -v openssl >/dev/null; then return; fi
  echo 'openssl is not installed' >&2
  exit 127
}

# certificates [FILE]: prints the certificates without the key. `cat` joins files that lack their last line break.
certificates() { sed 's/----------/-----\n-----/' "$@" | tr -d '\r' | sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p'; }

# private_key: prints the key of standard input. It fails if the key needs a passphrase.
private_key() { sed 's/----------/-----\n-----/' | openssl pkey -passin pass: 2>/dev/null; }

# has_own_key TEXT: whether the text has the key of its first certificate.
has_own_key() {
  public=$(printf '%s\n' "$1" | openssl pkey -passin pass: -pubout 2>/dev/null) &&
    [ "$public" = "$(printf '%s\n' "$1" | openssl x509 -noout -pubkey 2>/dev/null)" ]
}

# describe: sets fingerprint, expiry (in seconds since 1970) and names, for the first certificate of standard input.
# shellcheck disable=SC2034 # the scripts use the variables
describe() {
  fields=$(openssl x509 -noout -fingerprint -sha256 -enddate -ext subjectAltName 2>/dev/null) || return
  fingerprint=$(echo "$fields" | sed -n 's/://g; s/.*Fingerprint=\(.\{16\}\).*/\1/p')
  expiry=$(date -d "$(echo "$fields" | sed -n 's/^notAfter=//p')" +%s)
  names=$(echo "$fields" | sed -n '/^ /{s/DNS://g; s/IP Address://g; s/ //g; p}')
}

# positions FILE: prints the numbers of its certificates.
positions() { seq "$(grep -c 'BEGIN CERTIFICATE' "$1")"; }

# certificate_at NUMBER: prints this certificate of standard input.
certificate_at() { certificates | awk -v wanted="$1" '/-BEGIN/ { count++ } count == wanted'; }

# is_deep FILE: whether more than one authority is below the root.
is_deep() { [ "$(grep -c 'BEGIN CERTIFICATE' "$1")" -gt 2 ]; }

# in_order TEXT: prints the key, its certificate, and then the other certificates. It fails if none belongs to the key.
in_order() (
  key=$(printf '%s\n' "$1" | private_key) || exit
  all=$(printf '%s\n' "$1" | certificates)
  for position in $(echo "$all" | positions -); do
    pair=$(echo "$key" && echo "$all" | certificate_at "$position")
    has_own_key "$pair" || continue
    echo "$pair"
    echo "$all" | awk -v own="$position" '/-BEGIN/ { count++ } count != own'
    exit
  done
  exit 1
)

# describe_authority FILE: like `describe`, for an authority together with those above it, which can expire first.
describe_authority() {
  describe <"$1" || return
  own_fingerprint=$fingerprint first_expiry=$expiry others=
  for position in $(positions "$1" | sed 1d); do
    describe <<ABOVE || return
$(certificate_at "$position" <"$1")
ABOVE
    others="$others $fingerprint" first_expiry=$((first_expiry < expiry ? first_expiry : expiry))
  done
  fingerprint=$own_fingerprint$(echo "$others" | tr ' ' '\n' | sort | tr -d '\n') expiry=$first_expiry
}

# generations: prints the number of each authority on this node.
generations() {
  for file in "$tls_folder"/authority-*.pem; do
    file=${file%.pem}
    if [ -f "$file.pem" ]; then echo "${file##*-}"; fi
  done
}

# By default, GlusterFS follows a chain through only one authority below the root, and a greater depth needs a restart of
# all processes and clients. OpenSSL ends a chain at a certificate that is marked as trusted, so any depth works this way.
trusted_certificates() {
  for generation in $(generations); do
    file=$tls_folder/authority-$generation.pem
    if is_deep "$file"; then openssl x509 -in "$file" -addtrust anyExtendedKeyUsage; else certificates "$file"; fi
  done
}

