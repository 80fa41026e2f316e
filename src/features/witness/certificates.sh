# What the scripts of both sides read from a database of NSS.
ca='QNet CA'
if ! command -v certutil >/dev/null && [ "${1-}" = query ]; then
  echo 'certutil is not installed' >&2
  exit 127
fi

checksum() { sha256sum | cut -d ' ' -f 1; }

# has_key DATABASE NICKNAME: NSS adds the flag `u` to a certificate whose private key it has.
has_key() {
  [ -e "$1/cert9.db" ] || return 1
  list=$(certutil -L -d "$1") || exit
  printf '%s\n' "$list" | grep -q "^$2  *[A-Za-z]*u,"
}

authority() { certutil -L -d "$1" -n "$ca" -r | checksum; }

