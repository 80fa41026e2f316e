# make-authority GENERATION DAYS NAME: creates a certificate authority, unless this generation exists.
# shellcheck disable=SC2154 # see files.sh
set -eu
need_openssl
if openssl x509 -noout -in "$tls_folder/authority-$1.pem" 2>/dev/null; then exit 0; fi
text=$(sign self "$2" "$3" 'basicConstraints = critical, CA:TRUE, pathlen:0' 'keyUsage = critical, keyCertSign, cRLSign')
install_authority "$1" "$text"
