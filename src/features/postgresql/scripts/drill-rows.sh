# drill-rows ACTION MOUNT ADDRESS USER BIN PORT DATA: a client that inserts numbered rows. It commits with the settings
# of the server, so it loses what an application would lose. A database of its own would lengthen each resync.
# shellcheck disable=SC2154 # see client.sh
user=$4 bin=$5 port=$6 data=$7
table=bricklayer_drill.writes

session() { { printf '%s\n' '\connect postgres' && cat; } | sql "$user" "$bin" "$port"; }

prepare() {
  echo "set synchronous_commit = on; create schema bricklayer_drill; create table $table (series text, number bigint)" |
    session
}

# psql stops at the first error, so it prints a number only after its commit.
write() {
  [ -S "/var/run/postgresql/.s.PGSQL.$port" ] || return 0
  seq inf | sed "s/.*/insert into $table values ('$1', &);\n\\\\echo $1 &\nselect pg_sleep($interval) \\\\gset/" | session
}

list() {
  printf '%s\n' "select to_regclass('$table') is not null as is_there \\gset" '\if :is_there' \
    "select series || ' ' || number from $table;" '\endif' | session
}

# The user of the database can write any number into the file, so the signal has only the rights of that user.
crash() {
  read -r server <"$data/postmaster.pid"
  grep -qx -e postgres -e postmaster "/proc/$server/comm"
  children=$(grep -lsx "PPid:.$server" /proc/[0-9]*/status | cut -d / -f 3)
  # shellcheck disable=SC2016 # the inner shell expands its arguments
  runuser -u "$user" -- sh -c 'kill -s KILL "$1" && { kill -s KILL $2 || :; }' sh "$server" "$children"
}

remove() { echo "set synchronous_commit = on; drop table if exists $table; drop schema if exists bricklayer_drill" | session; }

main "$@"
