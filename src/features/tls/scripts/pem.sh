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

# describe_authority FILE: the same for an authority together with its root, which can expire first.
describe_authority() {
  describe <"$1" || return
  root=$(certificates "$1" | sed '1,/-END CERTIFICATE-/d')
  [ -n "$root" ] || return 0
  own_fingerprint=$fingerprint own_expiry=$expiry
  describe <<ROOT || return
$root
ROOT
  fingerprint=$own_fingerprint$fingerprint expiry=$((own_expiry < expiry ? own_expiry : expiry))
}

# generations: prints the number of each authority on this node.
generations() {
  for file in "$tls_folder"/authority-*.pem; do
    file=${file%.pem}
    if [ -f "$file.pem" ]; then echo "${file##*-}"; fi
  done
}

trusted_certificates() {
  for generation in $(generations); do certificates "$tls_folder/authority-$generation.pem"; done
}

