# set-database-owner USER BIN PORT DATABASE OWNER: creates DATABASE if it does not exist, and sets its owner.
set -eu
sql "$1" "$2" "$3" database="$4" owner="$5" <<'SQL'
select format('create database %I owner %I template template0', :'database', :'owner')
where not exists (select from pg_database where datname = :'database') \gexec
alter database :"database" owner to :"owner";
SQL
