# add-authority GENERATION [base64]: installs the certificate authority on standard input.
set -eu
need_openssl
if [ "${2-}" = base64 ]; then text=$(base64 -d); else text=$(cat); fi
install_authority "$1" "$(in_order "$text")"
