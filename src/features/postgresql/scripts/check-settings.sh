# check-settings USER BIN DATADIR: prints why PostgreSQL would not start with standard input as its postgresql.conf,
# and nothing if it would. DATADIR is the replica of the data directory on this node, or `-`.
set -eu
cd /
file=$(mktemp /run/bricklayer-settings.XXXXXXXXXX 2>/dev/null || mktemp)
trap 'rm -f -- "$file"' EXIT
trap 'exit 143' HUP INT TERM
# The included files are on a volume that may not be mounted on this node.
sed '/^include/d' >"$file"
chown -- "$1" "$file"
settings_error "$1" "$2" "$3" -c "config_file=$file" -c data_directory=/nonexistent -c ident_file=/nonexistent
