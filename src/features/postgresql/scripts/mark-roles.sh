# mark-roles USER BIN PORT ROLE...: notes that the ROLEs are in the spec.
set -eu
user=$1 bin=$2 port=$3
shift 3
{
  managed_sql
  cat <<'SQL'
select format('grant bricklayer_managed to %I', rolname) from pg_roles
where rolname = any (string_to_array(:'roles', ' ')) \gexec
SQL
} | sql "$user" "$bin" "$port" roles="$*"
