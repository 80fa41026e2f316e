# read_verifier: reads the SCRAM-SHA-256 hash of a password, which PostgreSQL calls verifier, from standard input.
read_verifier() {
  IFS= read -r verifier || true
  rest=${verifier#'SCRAM-SHA-256$'}
  case $rest in
    "$verifier" | *[!-A-Za-z0-9+/=:\$]*)
      echo 'standard input is not a SCRAM-SHA-256 verifier' >&2
      exit 1
      ;;
  esac
}

# verifier_sql: prints SQL that sets the variable `verifier`, and keeps the following statements out of the server's log
# and statistics.
verifier_sql() {
  unlogged_sql
  printf "\\\\set verifier '%s'\n" "$verifier"
}
