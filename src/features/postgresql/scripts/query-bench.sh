# query-bench-database MOUNT BRICK USER BIN PORT: continues `query-bench` with the limits of the server.
sql "$@" <<'SQL'
select 'cache', pg_size_bytes(current_setting('shared_buffers')) / 1048576;
select 'log', pg_size_bytes(current_setting('max_wal_size')) / 1048576;
select 'connections', greatest(0, current_setting('max_connections')::int
  - current_setting('superuser_reserved_connections')::int - count(*))
from pg_stat_activity where backend_type = 'client backend';
SQL
