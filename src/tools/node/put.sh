# put PATH MODE [OWNER:GROUP]: writes standard input to the file PATH. The file is replaced atomically, also if the node
# loses power. The mode is set before the content is written, so that other users can never read a secret.
put() {
  if [ -L "$1" ] || { [ -e "$1" ] && [ ! -f "$1" ]; }; then
    echo "$1 is not a regular file; it was not changed" >&2
    exit 1
  fi
  tmp=$(mktemp -- "${1%/*}/.${1##*/}.XXXXXXXXXX")
  trap 'rm -f -- "$tmp"' EXIT
  trap 'exit 143' HUP INT TERM
  exec 3>"$tmp"
  # chown clears the bits setuid and setgid.
  if [ $# -gt 2 ]; then chown -- "$3" "$tmp"; fi
  chmod -- "$2" "$tmp"
  cat >&3
  exec 3>&-
  sync -- "$tmp"
  mv -fT -- "$tmp" "$1"
  sync -- "${1%/*}/"
}
