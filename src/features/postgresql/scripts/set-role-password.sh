# set-role-password USER BIN PORT ROLE: creates ROLE if it does not exist, and sets the SCRAM hash of its password from
# standard input.
set -eu
read_verifier
{
  managed_sql
  verifier_sql
  cat <<'SQL'
begin;
select format('create role %I', :'role') where not exists (select from pg_roles where rolname = :'role') \gexec
alter role :"role" login password :'verifier';
grant bricklayer_managed to :"role";
commit;
SQL
} | sql "$1" "$2" "$3" role="$4"
