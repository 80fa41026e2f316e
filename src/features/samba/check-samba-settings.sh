# check-samba-settings: prints why Samba rejects or ignores a line of the smb.conf on standard input, or nothing.
set -eu
command -v testparm >/dev/null || exit 0
file=$(mktemp /run/bricklayer-smb.XXXXXX)
trap 'rm -f -- "$file"' EXIT
cat >"$file"
if report=$(testparm --suppress-prompt --skip-logic-checks "$file" 2>&1 >/dev/null); then
  printf '%s\n' "$report" | grep -m 1 -E '^Unknown parameter|found in service section' || :
else
  printf '%s\n' "$report" | sed '/^Load smb config/d' | head -n 1
fi
