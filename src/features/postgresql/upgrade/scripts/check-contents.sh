# check-contents USER BIN PORT VERSION: prints what keeps the running database from being converted to VERSION, and the
# libraries that it needs. `pg_upgrade --check` would need both versions on the node that runs the database.
# shellcheck disable=SC2154 # see databases.sh
set -eu
cd /
sql "$1" "$2" "$3" <<'SQL'
select 'obstacle', 'it has prepared transactions' from pg_prepared_xacts limit 1;
select 'obstacle', 'it has tablespaces' from pg_tablespace where spcname !~ '^pg_' limit 1;
select 'obstacle', format('its database %s accepts no connections', to_json(datname))
from pg_database where datname <> 'template0' and (not datallowconn or datconnlimit = -2);
SQL
databases=$(printf '%s and datconnlimit <> -2\n' "$all_databases" | sql "$1" "$2" "$3")
# Many databases must not make the whole check time out.
expressions_until=$(($(date +%s) + 30))
for database in $databases; do
  sql "$1" "$2" "$3" database="$database" to="$4" <<'SQL'
\connect -reuse-previous=on :database
select distinct 'library', probin from pg_proc where oid >= 16384 and probin ~ '^[$/]\S+$';
select 'obstacle', format('pg_upgrade does not support the type %s of column %s of table %s in database %s',
  a.atttypid::regtype, to_json(a.attname), to_json(c.relname), to_json(current_database()))
from pg_class c join pg_attribute a on a.attrelid = c.oid,
  lateral (select current_setting('server_version_num')::int / 10000, rtrim(a.atttypid::regtype::text, '[]')) it(old, type)
where c.oid >= 16384 and c.relkind in ('r', 'm') and c.relpersistence <> 't' and old < :to
  and (type ~ '^reg(collation|config|dictionary|namespace|oper|operator|proc|procedure)$'
    or type = 'aclitem' and old < 16 and :to >= 16)
limit 1;
SQL
  if [ "$4" -ge 17 ] && [ "$(date +%s)" -lt "$expressions_until" ]; then
    check_expressions "$1" "$2" "$3" database="$database"
  fi
done
