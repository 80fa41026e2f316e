# query-extensions USER BIN PORT DATABASE: prints the locale of DATABASE, and then its extensions.
set -eu
# The owner of the database must not choose the functions that this superuser calls.
sql "$1" "$2" "$3" database="$4" <<'SQL'
select coalesce(to_json(d) ->> 'datlocale', to_json(d) ->> 'daticulocale', datcollate)
from pg_database d where datname = :'database';
\connect :"database"
select extname from pg_catalog.pg_extension;
SQL
