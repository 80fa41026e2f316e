# unlogged_sql: prints SQL that keeps the following statements out of the server's log and statistics.
unlogged_sql() {
  cat <<'SQL'
do $$ begin
  perform set_config(name, quiet, false) from pg_settings join (values
    ('log_statement', 'none'), ('log_duration', 'off'), ('log_min_duration_statement', '-1'),
    ('log_min_duration_sample', '-1'), ('log_transaction_sample_rate', '0'), ('log_min_error_statement', 'panic'),
    ('track_activities', 'off'), ('debug_print_parse', 'off'), ('debug_print_rewritten', 'off'), ('debug_print_plan', 'off'),
    ('auto_explain.log_min_duration', '-1'), ('pg_stat_statements.track', 'none'), ('pgaudit.log', 'none')
  ) as quiet (name, quiet) using (name);
end $$;
SQL
  # By default, an error message repeats the statement.
  printf '%s\n' '\set VERBOSITY terse'
}
