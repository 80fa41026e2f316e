# check-authority ALTERNATIVE_NAMES: prints the fingerprint of the certificate authority on standard input, what is wrong
# with it, or both.
# shellcheck disable=SC2154 # see pem.sh
set -eu
need_openssl
problem() {
  printf 'problem\t%s\n' "$1"
  exit 0
}
text=$(cat)
tls_folder=$(mktemp -d /run/bricklayer-tls.XXXXXXXXXX)
trap 'rm -rf -- "$tls_folder"' EXIT
trap 'exit 143' HUP INT TERM
chain=$tls_folder/authority-0.pem trial=$tls_folder/trial log=$tls_folder/log
verify() { openssl verify -trusted "$chain" "$@" >"$log" 2>&1; }
reason() { sed -n 's/.*depth lookup: *//p' "$log" | sed 's/ error .*//; q' | grep . || tail -n 1 "$log"; }

case $text in *'-BEGIN CERTIFICATE-'*) ;; *) problem 'it has no certificate in PEM format' ;; esac
if ! in_order "$text" >"$chain"; then
  printf '%s\n' "$text" | private_key >/dev/null || problem 'it has no private key, or the key needs a passphrase'
  problem 'its key does not belong to any of its certificates'
fi
describe_authority "$chain" || problem 'one of its certificates is damaged'
openssl x509 -noout -ext basicConstraints -in "$chain" 2>/dev/null | grep -q CA:TRUE ||
  problem 'the certificate of its key is not that of an authority'
[ "$expiry" -gt "$(date +%s)" ] || problem "one of its certificates has expired on $(date -ud "@$expiry" +%F)"
if ! verify "$chain"; then
  if grep -q 'unable to get' "$log"; then problem 'it lacks a valid certificate of its root, or of an authority below that'; fi
  problem "its chain is invalid: $(reason)"
fi
printf 'fingerprint\t%s\n' "$fingerprint"

# Limits on names, purposes and the length of a chain apply only to the certificates that an authority has signed.
sign_leaf 0 1 'bricklayer trial' "$1" >"$trial" 2>"$log" ||
  problem "it cannot sign a certificate for $(echo "$1" | sed 's/DNS://g; s/IP://g; s/,/, /g'): $(reason)"
for side in server client; do
  # Debian's default for TLS is the security level 2.
  verify -auth_level 2 -purpose "ssl$side" "$trial" || problem "its certificates are not valid for a TLS $side: $(reason)"
done
