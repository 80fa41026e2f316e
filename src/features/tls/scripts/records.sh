# Describes the authorities and certificates of a node.
# shellcheck disable=SC2154 # see files.sh and pem.sh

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
  certificate page '600 root:root'
  certificate proxy '600 root:root'
}

tls_cache=/run/bricklayer-tls-records

# The calls of openssl take longer than all other queries of a node, so their result is kept until a file changes.
print_records() {
  [ -d "$tls_folder" ] || return 0
  need_openssl
  stamp=$(find "$tls_folder" -printf '%i %C@ ')
  if ! { read -r known && [ "$known " = "$stamp" ] && cat; } 2>/dev/null <"$tls_cache"; then
    records=$(describe_files)
    printf '%s\n' "$records"
    printf '%s\n' "$stamp" "$records" >"$tls_cache.$$" && mv -f -- "$tls_cache.$$" "$tls_cache"
  fi
}

