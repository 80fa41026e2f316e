# make-certificate USE GENERATION DAYS NAME ALTERNATIVE_NAMES: replaces the key and the certificate for glusterfs or
# a database. Both are in one file, so that a power cut cannot separate them.
# shellcheck disable=SC2154 # see files.sh
set -eu
need_openssl
use=$1
shift
text=$(sign_leaf "$@")
if [ "$use" = postgresql ]; then set -- 0640 root:postgres; else set -- 0600 root:root; fi
printf '%s\n' "$text" | put "$tls_folder/$use.pem" "$@"
