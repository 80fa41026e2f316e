# sign-client GENERATION DAYS NAME ALTERNATIVE_NAMES: prints a key, its certificate and the trusted authorities, with an
# empty line between them. The node keeps nothing.
set -eu
need_openssl
text=$(sign_leaf "$@")
printf '%s\n' "$text" | private_key
echo
printf '%s\n' "$text" | certificates
echo
trusted_certificates
