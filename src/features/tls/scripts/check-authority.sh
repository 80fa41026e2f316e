# check-authority: prints the fingerprint of the certificate authority on standard input, or what is wrong with it.
# shellcheck disable=SC2154 # see pem.sh
set -eu
need_openssl
problem() {
  printf 'problem\t%s\n' "$1"
  exit 0
}
text=$(cat)
chain=$(mktemp /run/bricklayer-tls.XXXXXXXXXX 2>/dev/null || mktemp)
trap 'rm -f -- "$chain"' EXIT
printf '%s\n' "$text" | certificates >"$chain"
describe_authority "$chain" || problem 'it has no certificate in PEM format'
key=$(printf '%s\n' "$text" | private_key) || problem 'it has no private key, or the key needs a passphrase'
has_own_key "$(printf '%s\n' "$key" | cat - "$chain")" || problem 'its key does not belong to its first certificate'
openssl x509 -noout -ext basicConstraints -in "$chain" 2>/dev/null | grep -q CA:TRUE ||
  problem 'its first certificate is not that of an authority'
[ "$(grep -c 'BEGIN CERTIFICATE' "$chain")" -le 2 ] || problem 'GlusterFS accepts only one authority below the root'
[ "$expiry" -gt "$(date +%s)" ] || problem 'it has expired'
openssl verify -trusted "$chain" "$chain" >/dev/null 2>&1 || problem 'it lacks a valid certificate of its root'
printf 'fingerprint\t%s\n' "$fingerprint"
