# check-proxy-certificate NAME...: prints why the key and the certificates on standard input cannot serve these names.
set -eu
text=$(cat)
# The first plan of a new node comes before its packages.
command -v openssl >/dev/null || exit 0
if ! printf '%s\n' "$text" | private_key >/dev/null; then
  echo 'has no key without a passphrase'
elif ! printf '%s\n' "$text" | openssl x509 -noout 2>/dev/null; then
  echo 'has no certificate'
elif ! has_own_key "$text"; then
  echo 'does not begin with the certificate of its key'
else
  for name; do
    if ! printf '%s\n' "$text" | openssl x509 -noout -checkhost "$name" | grep -q 'does match'; then
      echo "is not valid for $name"
      break
    fi
  done
fi
