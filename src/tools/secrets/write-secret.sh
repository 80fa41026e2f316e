# write-secret PATH MODE [base64]: writes standard input to a file that belongs to root. Creates the directory if
# needed.
set -eu
umask 022
# shellcheck disable=SC2174 # it is the folder itself that is to be closed, not those above it
mkdir -p -m 0700 -- "${1%/*}"
case ${3:-} in
  '') put "$1" "$2" root:root ;;
  base64)
    # First decode everything as a test: an incomplete key must not replace a complete one.
    secret=$(cat)
    printf %s "$secret" | base64 -d >/dev/null
    printf %s "$secret" | base64 -d | put "$1" "$2" root:root
    ;;
  *)
    echo "$3 is not a known format of secrets" >&2
    exit 1
    ;;
esac
