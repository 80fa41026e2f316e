# make-account NAME GID [UID HOME SHELL]: creates a group, and a user without a password.
set -eu
getent group "$1" >/dev/null || groupadd --system --gid "$2" -- "$1"
if [ $# -gt 2 ] && ! getent passwd "$1" >/dev/null; then
  useradd --system --gid "$2" --uid "$3" --home-dir "$4" --no-create-home --shell "$5" -- "$1"
fi
sync --file-system /etc/
