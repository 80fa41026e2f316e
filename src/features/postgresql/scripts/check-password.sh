# check-password USER BIN PORT ROLE: compares the SCRAM hash on standard input with that of ROLE.
set -eu
read_verifier
{
  verifier_sql
  cat <<'SQL'
select case when exists (select from pg_authid where rolname = :'role' and rolpassword = :'verifier')
  then 'same' else 'differs' end;
SQL
} | sql "$1" "$2" "$3" role="$4"
