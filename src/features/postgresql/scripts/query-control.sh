# query-control BIN DIR...: prints how recent each replica of a database is, according to its files on the brick. An
# unreadable replica is not an error, but a line with `-` in all fields, because this runs when something is already
# broken.
set -u
bin=$1
shift
iso() { [ -z "$1" ] || date -u -d "$1" +%Y-%m-%dT%H:%M:%SZ 2>/dev/null || :; }
for path; do
  output=$(TZ=UTC "$bin/pg_controldata" -D "$path" 2>/dev/null) || output=
  value() { printf '%s\n' "$output" | sed -n "s|^$1: *||p"; }
  position=$(value 'Latest checkpoint location')
  checkpoint=$(iso "$(value 'Time of latest checkpoint')")
  # The control file changes only at checkpoints, so also check when the WAL was written.
  newest=$(find "$path/pg_wal" -maxdepth 1 -type f -printf '%T@\n' 2>/dev/null | sort -n | tail -n 1)
  written=$(iso "${newest:+@${newest%.*}}")
  printf '%s\t%s\t%s\t%s\n' "$path" "${position:--}" "${checkpoint:--}" "${written:--}"
done
