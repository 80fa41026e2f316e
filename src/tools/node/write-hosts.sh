# write-hosts CLUSTER: replaces the block of this cluster in /etc/hosts with standard input. Empty input removes the
# block.
set -eu
hosts=/etc/hosts
begin="# bricklayer $1: begin" end="# bricklayer $1: end"
block=$(cat)
text=
if [ -e "$hosts" ]; then
  # The dot protects empty lines at the end, which the shell would remove.
  text=$(cat -- "$hosts" && echo .)
  text=${text%.}
fi
# If the end mark of the block is missing, replacing it would delete lines of other users. So check the marks first.
desired=$(
  printf '%s' "$text" | begin=$begin end=$end block=$block awk '
    function put() { if (ENVIRON["block"] != "") print ENVIRON["begin"] "\n" ENVIRON["block"] "\n" ENVIRON["end"] }
    $0 == ENVIRON["begin"] { if (inside || seen++) bad = 1; inside = 1; put(); next }
    $0 == ENVIRON["end"] { if (!inside) bad = 1; inside = 0; next }
    !inside
    END { if (bad || inside) exit 3; if (!seen) put() }
  ' && echo .
) || {
  status=$?
  [ "$status" -ne 3 ] || echo "the marks of the block \"$begin\" in $hosts do not match; fix them by hand" >&2
  exit "$status"
}
desired=${desired%.}
if [ "$desired" = "$text" ]; then exit 0; fi
mode=644
if [ -e "$hosts" ]; then mode=$(stat -c %a -- "$hosts"); fi
printf '%s' "$desired" | {
  put "$hosts" "$mode"
  # A new file has the SELinux label of its directory. Restore the right one, because all confined daemons read this
  # file.
  if command -v restorecon >/dev/null; then restorecon -- "$hosts"; fi
}
