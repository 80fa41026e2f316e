# query-catalog USER BIN PORT DATADIR FILE: prints the settings, roles and databases of the PostgreSQL on PORT. FILE is
# its postgresql.conf.
set -eu

# The settings that need a restart, with the current value and the new value from FILE. `pending_restart` is not
# reliable: it stays set after a change is reverted. A restart does not change settings from the command line.
sql "$1" "$2" "$3" file="$5" <<'SQL'
with configured as (
  select distinct on (lower(name)) lower(name) as name, setting, sourcefile, error is not null as waits
  from pg_file_settings order by lower(name), seqno desc
)
select 'setting', name, regexp_replace(current_setting(name), '\s', ' ', 'g'), case
  when s.source = 'command line' or :'file' not in (coalesce(c.sourcefile, ''), coalesce(s.sourcefile, '')) then '-'
  when c.waits then regexp_replace(c.setting, '\s', ' ', 'g')
  when c.name is null and s.source = 'configuration file' and s.setting is distinct from s.boot_val then 'default'
  else '-' end
from pg_settings s left join configured c using (name)
where s.context = 'postmaster' order by name;

-- The sizes that bricklayer can derive, in MB, unless the user has chosen them with ALTER SYSTEM.
select 'size', name, pg_size_bytes(current_setting(name)) / 1048576 from pg_settings
where name in ('shared_buffers', 'effective_cache_size', 'maintenance_work_mem', 'max_wal_size', 'min_wal_size')
  and coalesce(sourcefile, '') not like '%/postgresql.auto.conf' order by name;

-- What ALTER SYSTEM has set counts more than FILE.
select 'overridden', name, regexp_replace(setting, '\s', ' ', 'g') from (
  select distinct on (lower(name)) lower(name) as name, setting, sourcefile
  from pg_file_settings order by lower(name), seqno desc
) last
where sourcefile <> :'file' and exists (
  select from pg_file_settings f
  where lower(f.name) = last.name and f.sourcefile = :'file' and f.setting is distinct from last.setting
) order by name;

-- Number of iterations and salt of a password are no secret: the server sends them to whoever begins to log in.
select 'role', rolname, coalesce(substring(case when rolcanlogin then rolpassword end from '^SCRAM-SHA-256\$([^$]*)\$'), '-')
from pg_authid where rolname !~ '\s' order by rolname;
select 'database', datname, regexp_replace(pg_get_userbyid(datdba), '\s', ' ', 'g')
from pg_database where datname !~ '\s' order by datname;
select 'reader', g.rolname, m.rolname
from pg_auth_members join pg_roles g on g.oid = roleid join pg_roles m on m.oid = member
where g.rolname ~ '^bricklayer_read_\S*$' and m.rolname !~ '\s' order by 2, 3;
select 'managed', m.rolname
from pg_auth_members join pg_roles g on g.oid = roleid join pg_roles m on m.oid = member
where g.rolname = 'bricklayer_managed' and m.rolname !~ '\s' order by 2;
SQL

# With an invalid value in FILE, the server keeps running, but cannot start again on any node.
reason=$(settings_error "$1" "$2" "$4" -D "$4" -c "config_file=$5")
if [ -n "$reason" ]; then printf 'rejected\t%s\n' "$reason"; fi
