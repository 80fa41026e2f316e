# lock-role USER BIN PORT ROLE: ends the login and the sessions of ROLE. USER loses only its password, because Pacemaker
# and bricklayer log in as USER. The mark goes last, so that an interrupted run is repeated.
set -eu
sql "$1" "$2" "$3" role="$4" >/dev/null <<'SQL'
alter role :"role" password null;
select format('alter role %I nologin', :'role') where :'role' <> session_user \gexec
select pg_terminate_backend(pid) from pg_stat_activity
where usename = :'role' and (usename <> session_user or client_addr is not null);
revoke bricklayer_managed from :"role";
SQL
