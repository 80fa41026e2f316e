# Archives the binary logs of MariaDB. Each run compares them with the repository, so a failover needs no state.
# shellcheck disable=SC2154,SC2034,SC2030,SC2031 # see settings.sh of the backups, and server.sh

# It has a unit of its own, so that neither a long backup delays it, nor it a failover.
start_archiver() {
  if [ ! -e "$config" ] || systemctl is-active --quiet "bricklayer-job-$name:archive"; then return; fi
  systemd-run --quiet --collect --unit "bricklayer-job-$name:archive" -p "PartOf=$server_unit" -p RuntimeMaxSec=1h \
    -p KillSignal=SIGINT -p TimeoutStopSec=5 -p SyslogLevel=notice -p LogLevelMax=notice -- "$self" "$name" archiver
}

archiver() {
  grep -qsx "repository${tab}ready" "$state/catalog" && mariadb_is_archiving || return 0
  archive_binlogs
  # A listing takes longer with each snapshot. A running job may be reading one of these.
  spare=$(sed -n "s/^spare$tab//p" "$run/archiver/binlogs")
  [ "$(echo "$spare" | wc -l)" -ge 30 ] && lock -n || return 0
  step 'removing spare copies of the binary log'
  remove_stale_locks
  # shellcheck disable=SC2086 # a list of IDs
  locking_restic 'spare copies cannot be removed' forget $spare
}

# list_archive DATABASE: writes these lines to $run/binlogs.
#
#   last DATABASE TIMELINE NUMBER                                    the last backup, and its first binary log
#   binlog TIMELINE NUMBER SIZE CREATED open|closed UNTIL SNAPSHOT   the longest copy of a binary log
#   spare SNAPSHOT                                                   a shorter copy
list_archive() {
  list_snapshots mariadb >/dev/null || fail 'the repository is gone'
  printf '%s\n' "$info" | tail -n 1 | jq -r --arg database "$1" "$jq_tags"'
    [.[]? | tags + {id}] | (map(select(.complete)) | max_by(.began) // empty | ["last", .database, .timeline, .log]),
    (map(select(.binlog and .database == $database)) | group_by([.timeline, (.log | tonumber)])[]
      | sort_by([.state == "closed", (.size | tonumber)])
      | (.[-1] | ["binlog", .timeline, .log, .size, .created, .state, .until, .id]), (.[:-1][] | ["spare", .id]))
    | @tsv' >"$run/binlogs"
}

archived() { awk -v line="x$line" '$1 == "binlog" && "x" $2 == line { print $3, $4, $5, $6, $7, $8 }' "$run/binlogs"; }
last_number() { awk '{ last = $1 } END { print last + 0 }'; }

# read_archived NUMBER: reads the copy of a binary log of the timeline `line`.
read_archived() {
  read -r _ copy_size copy_created copy_state copy_until copy_id <<COPY
$(archived | grep "^$1 " || echo - 0 - missing 0)
COPY
}

# Prints the number of the current binary log, and the end of its last transaction.
binlog_position() { sql -e 'show master status' | awk '{ sub(/^binlog\.0*/, ""); print $1, $2 }' | grep .; }

# created_at DATA NUMBER: prints the time in the first event.
created_at() { as_mysql od -An -j 4 -N 4 -t u4 -- "$1/$(binlog_name "$2")" | tr -d ' '; }

# continues_archive DATA: that is not so after `RESET MASTER`, or after a start from a stale replica.
continues_archive() {
  tip=$(archived | last_number) present=$(binlogs_in "$1")
  [ -n "$present" ] || return
  [ "$tip" -ge "${present%% *}" ] || return 0
  read_archived "$tip"
  [ "$(echo "$present" | sed -n "s/^$tip //p" | grep . || echo 0)" -ge "$copy_size" ] &&
    [ "$(created_at "$1" "$tip")" = "$copy_created" ]
}

# save_binlog NUMBER SIZE open|closed UNTIL: no change before the time UNTIL comes after this part of the log.
save_binlog() {
  read_archived "$1"
  if [ "$copy_state" = closed ] || [ "$copy_size $copy_state" = "$2 $3" ]; then return; fi
  # restic would take a failed read from a pipe for the end of the file.
  (umask 077 && as_mysql head -c "$2" -- "$(binlog_name "$1")" >"$scratch/binlog")
  tags="mariadb,binlog,database=$database,timeline=$line,log=$1,size=$2,created=$(created_at . "$1"),state=$3,until=$4"
  set -- backup --host "$name" --tag "$tags" --stdin --stdin-filename "$(binlog_name "$1")"
  if ! run_restic "$@" <"$scratch/binlog" >"$run/log" 2>&1; then
    remove_stale_locks
    logged_restic "$refusal" "$@" <"$scratch/binlog"
  fi
  rm -f -- "$scratch/binlog"
}

# open_archive DATA: ends the shell if the repository belongs to another database. A restore can rename DATA at any time,
# so all further paths are relative.
open_archive() {
  mkdir -p -- "$run/archiver"
  lock_repository
  run=$run/archiver
  cd -- "$1" || exit
  database=$(read_note . identifier) line=$(read_note . timeline)
  list_archive "$database"
  if grep '^last' "$run/binlogs" | grep -qv "^last$tab$database$tab"; then exit 0; fi
}

# is_missing_before NUMBER: whether the last backup needs an earlier binary log that the archive lacks.
is_missing_before() {
  first=$(sed -n "s/^last$tab$database$tab$line$tab//p" "$run/binlogs")
  [ -n "$first" ] &&
    [ "$(archived | awk -v from="$first" -v to="$1" '$1 >= from && $1 < to && $4 == "closed"' | wc -l)" -lt $(($1 - first)) ]
}

archive_binlogs() (
  refusal='the binary log cannot be archived' has_gap=no
  open_archive "$data"
  if ! continues_archive .; then
    rm -f -- "$runtime"/archived.*
    begin_timeline .
    line=$(read_note . timeline)
  fi
  record "$runtime/timeline" "$line"
  moment=$(now) current=$(binlog_position)
  logs=$(binlogs_in .)
  echo "$logs" | while read -r binlog bytes; do
    if [ "$binlog" -lt "${current% *}" ]; then save_binlog "$binlog" "$bytes" closed 0; fi
  done
  save_binlog "${current% *}" "${current#* }" open "$moment"
  if is_missing_before "${logs%% *}"; then has_gap=yes; fi
  record "$runtime/archived.$name" "${current% *} $has_gap $moment"
)

# Archives what the old database of a restore has left, so that another restore can undo this one.
mariadb_archive_rest() (
  old=$staging/old/data
  refusal="the last changes of the old database cannot be archived (to give them up, delete $old/binlog.*)"
  [ "$(read_note "$old" identifier)" = "$(saved_source)" ] && [ -n "$(read_note "$old" timeline)" ] &&
    [ -n "$(binlogs_in "$old")" ] || exit 0
  open_archive "$old"
  continues_archive . || exit 0
  last=$(binlogs_in . | last_number)
  binlogs_in . | while read -r binlog bytes; do
    save_binlog "$binlog" "$bytes" closed "$((binlog == last ? 0x$(read_note "$data" timeline) : 0))"
  done
)

