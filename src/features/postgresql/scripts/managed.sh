# Prints the SQL that creates the role whose members are the roles of the spec. It has no rights and no login.
managed_sql() {
  cat <<'SQL'
set client_min_messages = warning;
do $$ begin
  if not exists (select from pg_roles where rolname = 'bricklayer_managed') then create role bricklayer_managed; end if;
exception when duplicate_object or unique_violation then null;
end $$;
SQL
}

