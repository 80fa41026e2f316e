# keep-authorities OLDEST: deletes the authorities before this generation, and trusts all others.
# shellcheck disable=SC2154 # see files.sh
set -eu
for generation in $(generations); do
  if [ "$generation" -lt "$1" ]; then rm -f -- "$tls_folder/authority-$generation.pem"; fi
done
trust
