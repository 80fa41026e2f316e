# The backups of MariaDB: streams of mariadb-backup in a repository of restic. Its README.md lists their tags.
# shellcheck disable=SC2154,SC2034 # see settings.sh of the backups, and server.sh
use_server "$server"
jq_tags='def tags: [.tags[]? | split("=") | {(.[0]): (.[1] // true)}] | add;'

mariadb_config() { files_config; }
mariadb_create() { files_create; }
mariadb_connected() { rm -f -- "$runtime/archived.$name"; }
mariadb_identifier() { read_note "$data" identifier; }
mariadb_runs() { [ -S "$server_socket" ]; }
mariadb_state() { systemctl show -p InvocationID -p ActiveState -- "$server_unit"; }

mariadb_catalog() {
  list_snapshots mariadb,complete || return 0
  printf '%s\n' "$info" | tail -n 1 | jq -r "$jq_tags"'
    [.[]? | tags + {id}] | sort_by(.began) | (.[-1].database // empty | ["source", .]),
    (.[] | ["backup", .name, "full", .began, .ended, .size, .timeline,
      (if .failed then "failed" elif .verified then "verified" else "-" end), .version, .id, .log]) | @tsv'
}

# The lag is the time by which the archiver is late.
mariadb_source() {
  systemctl is-active --quiet "$server_unit" &&
    timeout -k 1 6 mariadb --no-defaults --socket="$server_socket" --user=root --skip-ssl -e 'do 1' 2>/dev/null || return
  if ! { read -r _ has_gap since <"$runtime/archived.$name"; } 2>/dev/null; then
    has_gap=no since=$(stat -c %Y -- "$runtime/identifier" "$folder/backup.settings" | sort -n | tail -n 1)
  fi
  lag=$(($(now) - since - 60))
  printf 'active\t%s\t%s\t%s\t%s\n' "$(cat "$runtime/identifier")" "$(cat "$runtime/timeline")" "$((lag > 0 ? lag : 0))" "$has_gap"
}

# The repository gets nothing of a restored database while the restore can be cancelled. So timelines never overlap.
mariadb_is_archiving() { [ "$(phase)" != swapped ]; }

# restic does not wait for its own locks. The lock lasts until the shell ends.
lock_repository() {
  exec 7>"$run/repository.lock"
  flock 7
}

# change_tags OPTION... SNAPSHOT
change_tags() (
  lock_repository
  remove_stale_locks
  locking_restic 'the snapshot cannot be tagged' tag "$@"
)

mariadb_backup() {
  mariadb_is_archiving || fail 'a restore is not finished; continue or cancel it first'
  step 'backing up the database'
  need_room
  (lock_repository && remove_stale_locks)
  archive_binlogs
  began=$(now) line=$(read_note "$data" timeline) first=$(binlog_position)
  rm -f -- "$run/streamed"
  install -d -o mysql -g mysql -m 0700 -- "$scratch/work"
  {
    as_mysql prlimit --nofile="$(prlimit --nofile --noheadings --raw -o HARD)" mariadb-backup \
      --defaults-file="$server_folder/my.cnf" --backup --stream=xbstream --user=mysql --socket="$server_socket" \
      --target-dir="$scratch/work" 2>"$run/errors" && : >"$run/streamed"
  } | dd bs=1M 2>"$run/size" |
    locking_restic 'restic has failed' backup --host "$name" --tag mariadb --stdin --stdin-filename backup.xbstream
  rm -rf -- "$scratch/work"
  [ -e "$run/streamed" ] || fail "mariadb-backup has failed: $(first_error <"$run/errors")"
  snapshot=$(sed -n 's/^snapshot \([0-9a-f]*\) saved$/\1/p' "$run/log") size=$(sed -n 's/ bytes .*//p' "$run/size")
  if [ -z "$snapshot" ] || [ -z "$size" ]; then fail 'restic has saved no snapshot'; fi
  tags="complete,name=$(date -u -d "@$began" +%Y%m%d-%H%M%SF),began=$began,ended=$(($(now) + 1)),size=$size,log=${first% *}"
  change_tags --add "$tags,database=$(mariadb_identifier),timeline=$line,version=$(read_note "$data" version)" "$snapshot"
  archive_binlogs
}

# mariadb_mark verified|failed: only the node with the volume may take the locks of the others for stale.
mariadb_mark() {
  is_mounted || return 0
  if [ "$1" = failed ]; then set -- failed verified; else set -- verified failed; fi
  change_tags --add "$1" --remove "$2" "$end_position"
}

# The archive of a timeline begins with its oldest recent backup.
mariadb_expire() (
  lock_repository
  list_archive "$(saved_source)"
  fates "$2" <"$state/catalog" >"$run/fates"
  expired=$(awk '
    $1 == "recent" || $1 == "expired" { fate[$2] = $1 }
    $1 == "backup" && fate[$2] == "expired" { print $10 }
    $1 == "backup" && fate[$2] == "recent" { newest = "x" $7; if (!(newest in first)) first[newest] = $11 }
    $1 == "binlog" && (("x" $2) in first ? $3 < first["x" $2] : "x" $2 < newest) { print $8 }
    $1 == "spare" { print $2 }' "$run/fates" "$state/catalog" "$run/binlogs")
  files_expire "$1"
  if [ -z "$expired" ]; then locking_restic 'unused data cannot be removed' prune; fi
)

