# make-certificate USE GENERATION DAYS NAME ALTERNATIVE_NAMES: replaces the key and the certificate for glusterfs or
# a database.
set -eu
need_openssl
install_certificate "$@"
