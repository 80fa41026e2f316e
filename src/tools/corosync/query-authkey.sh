# query-authkey: identifies Corosync's key by its hash, without printing the key.
set -eu
key=/etc/corosync/authkey
if [ ! -e "$key" ] && [ ! -L "$key" ]; then
  printf '%s\t%s\t%s\n' - - -
  exit 0
fi
digest=$(sha256sum <"$key")
rest=${digest#????????????????}
printf '%s\t%s\n' "${digest%"$rest"}" "$(stat -Lc '%a	%U:%G' -- "$key")"
