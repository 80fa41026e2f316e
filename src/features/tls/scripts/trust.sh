# Installs authorities.
# shellcheck disable=SC2154 # see files.sh

# trust: makes GlusterFS accept the certificates of all authorities on this node. It reads its files for each connection.
trust() {
  trusted_certificates | put "$tls_folder/ca.pem" 0644
  links | while read -r link target; do
    if [ "$(readlink -- "$link")" != "$target" ]; then ln -s -- "$target" "$link" && sync -- "${link%/*}" || exit; fi
  done
}

# install_authority GENERATION TEXT
install_authority() {
  if ! has_own_key "$2"; then
    echo 'the key of the authority does not belong to its certificate' >&2
    exit 1
  fi
  (umask 022 && mkdir -p -- "$tls_folder")
  sync -- /etc "${tls_folder%/*}"
  printf '%s\n' "$2" | put "$tls_folder/authority-$1.pem" 0600
  trust
}

