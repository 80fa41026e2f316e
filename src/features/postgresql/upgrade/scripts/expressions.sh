# check_expressions USER BIN PORT database=URI: prints an obstacle for the first indexes and statistics objects that fail
# with the search path of REINDEX and ANALYZE since PostgreSQL 17. It evaluates rows for three seconds in total.
#
# The expressions are code of users. So each one runs as the owner of its table, in a function that cannot change its
# role, and all its effects are rolled back.
check_expressions() {
  sql "$@" <<'SQL'
\connect -reuse-previous=on :database
begin read write;
set local search_path = pg_catalog, pg_temp;
set local statement_timeout = '20s';
set local lock_timeout = '1s';
-- No event trigger fires.
set local session_replication_role = replica;
do $do$
declare
  objects text := $$select 'pg_class'::regclass, indexrelid, indrelid, indexprs, indpred from pg_index where indisvalid$$;
  obstacles text[] := '{}';
  it record;
begin
  if current_setting('server_version_num')::int >= 140000 then
    objects := objects || $$ union all select tableoid, oid, stxrelid, stxexprs, null from pg_statistic_ext$$;
  end if;
  for it in execute format($$
    select pg_describe_object(class, id, 0) as name, relowner::regrole as owner, interval '3s' / count(*) over () as budget,
      concat('select case when ', coalesce(pg_get_expr(predicate, c.oid), 'true'),
        ' then row(', pg_get_expr(expressions, c.oid), ') end from ', case relkind when 'r' then 'only ' end, c.oid::regclass) as query
    from (%s) o(class, id, relation, expressions, predicate) join pg_class c on c.oid = relation
    where relpersistence <> 't' and exists (select from pg_depend where (classid, objid) = (class, id)
      and refclassid in ('pg_proc'::regclass, 'pg_operator'::regclass) and refobjid >= 16384)
    order by 1$$, objects)
  loop
    begin
      create function pg_temp.evaluate(query text, deadline timestamptz) returns void language plpgsql security definer as $$
        declare result record;
        begin for result in execute query loop exit when clock_timestamp() > deadline; end loop; end $$;
      execute format('alter function pg_temp.evaluate owner to %s', it.owner);
      set local transaction_read_only = on;
      perform pg_temp.evaluate(it.query, clock_timestamp() + it.budget);
      raise 'roll back';
    exception
      when undefined_function or undefined_table or undefined_object then
        obstacles := obstacles || format('%s in database %s fails with the search path of PostgreSQL 17 (%s), so its '
          'function needs `ALTER FUNCTION NAME SET search_path = SCHEMA`', it.name, to_json(current_database()), sqlerrm);
      when query_canceled then exit;
      when others then null;
    end;
  end loop;
  perform set_config('bricklayer.obstacles', obstacles[:5]::text, true);
end $do$;
select 'obstacle', regexp_replace(unnest(current_setting('bricklayer.obstacles')::text[]), '[[:cntrl:]]', ' ', 'g');
rollback;
SQL
}
