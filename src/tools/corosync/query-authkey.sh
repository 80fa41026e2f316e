# query-authkey: identifies Corosync's key by its hash, without printing the key.
set -eu
key=/etc/corosync/authkey
if [ ! -e "$key" ] && [ ! -L "$key" ]; then
  printf '%s\t%s\t%s\n' - - -
  exit 0
fi
describe() {
  digest=$(sha256sum <"$1")
  rest=${digest#????????????????}
  printf '%s\t%s\n' "${digest%"$rest"}" "$(stat -Lc '%a	%U:%G' -- "$1")"
}
describe "$key"
if [ -e "$key.next" ]; then describe "$key.next"; fi
