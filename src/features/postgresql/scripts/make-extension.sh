# make-extension USER BIN PORT DATABASE EXTENSION: creates EXTENSION and those that it needs.
set -eu
sql "$1" "$2" "$3" database="$4" extension="$5" <<'SQL'
\connect :"database"
create extension if not exists :"extension" cascade;
SQL
