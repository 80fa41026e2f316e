# query-bench-mariadb MOUNT BRICK USER SERVICE: continues `query-bench` with the limits of the server.
use_server "$2"
sql <<'SQL'
select 'cache', @@innodb_buffer_pool_size div 1048576;
select 'log', (@@innodb_log_file_size + 4 * @@max_binlog_size) div 1048576;
select 'connections', greatest(@@max_connections, count(*)) - count(*) from information_schema.processlist;
SQL
