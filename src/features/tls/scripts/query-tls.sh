# query-tls: prints the authorities and certificates of this node, and where GlusterFS uses TLS.
# shellcheck disable=SC2154 # see files.sh and pem.sh
set -eu
row() { printf '%s\t%s\t%s\t%s\t%s\n' "$1" "${2:--}" "${3:--}" "${4:--}" "${5:--}"; }

# certificate USE PERMISSIONS: a file that its program could not use counts as missing.
certificate() {
  own=$tls_folder/$1.pem
  [ -f "$own" ] && [ "$(stat -c '%a %U:%G' -- "$own")" = "$2" ] && has_own_key "$(cat -- "$own")" &&
    describe <"$own" || return 0
  for generation in $(generations); do
    if openssl verify -no_check_time -trusted "$tls_folder/authority-$generation.pem" "$own" >/dev/null 2>&1; then
      row certificate "$1" "$generation" "$expiry" "$names"
    fi
  done
}

describe_files() {
  if trusted_certificates | cmp -s - "$tls_folder/ca.pem"; then row folder current; else row folder outdated; fi
  for generation in $(generations); do
    describe_authority "$tls_folder/authority-$generation.pem" || continue
    row authority "$generation" "$fingerprint" "$expiry"
  done
  certificate glusterfs '600 root:root'
  certificate postgresql '640 root:postgres'
  certificate mariadb '600 root:root'
}

# The calls of openssl take longer than all other queries of a node, so their result is kept until a file changes.
if [ -d "$tls_folder" ]; then
  need_openssl
  stamp=$(find "$tls_folder" -printf '%i %C@ ')
  if ! { read -r known && [ "$known " = "$stamp" ] && cat; } 2>/dev/null <"$tls_cache"; then
    records=$(describe_files)
    printf '%s\n' "$records"
    printf '%s\n' "$stamp" "$records" >"$tls_cache.$$" && mv -f -- "$tls_cache.$$" "$tls_cache"
  fi
fi
links | while read -r link target; do
  if [ "$(readlink -- "$link")" = "$target" ]; then continue; fi
  if [ -e "$link" ] || [ -L "$link" ]; then row foreign "$link"; else row unlinked "$link"; fi
done
if [ -e "$secure_access" ]; then row management on; fi
if [ -e "$switch_file" ]; then row switch "$(cat -- "$switch_file")"; fi
for info in /var/lib/glusterd/vols/*/info; do
  [ -e "$info" ] || continue
  volume=${info%/info} state=stopped
  if grep -qx status=1 "$info"; then state=started; fi
  row volume "${volume##*/}" "$(sed -n 's/^version=//p' "$info")" "$state" "$(volume_mode "${volume##*/}")"
done
