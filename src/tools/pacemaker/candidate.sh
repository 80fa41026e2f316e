# candidate FILE: writes the live CIB to FILE.live, and a copy with a new configuration to FILE.new. Standard input is
# the new element `configuration`. cibadmin prints one element per line and indents `configuration` by two spaces.
candidate() {
  cat >"$1.desired"
  cibadmin -Q >"$1.live" || exit
  {
    sed -n '/^  <configuration/q; p' "$1.live"
    cat "$1.desired"
    sed '1,/^  <\/configuration>$/d' "$1.live"
  } >"$1.new"
}
# epoch NAME FILE: prints an attribute of the first line of a CIB, such as `epoch`.
epoch() {
  head -n 1 "$2" | sed -n "s/.* $1=\"\([0-9]*\)\".*/\1/p"
}
# folder: creates a private directory, dir, which is removed when the script exits.
folder() {
  umask 077
  dir=$(mktemp -d /run/bricklayer-cib.XXXXXXXXXX 2>/dev/null || mktemp -d)
  trap 'rm -rf -- "$dir"' EXIT
  trap 'exit 143' HUP INT TERM
}
