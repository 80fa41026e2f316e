# shellcheck disable=SC2154,SC2034 # see settings.sh

# Each restore starts a timeline, and leaves the old one in the archive, so another restore can undo it. The archive can
# also have timelines that the service does not descend from: those of cancelled restores, and of copies elsewhere.
#
# So the history of a timeline gets a comment that says when it has replaced which one, and where that has ended. From
# the current timeline, these comments lead back to the one that the service had at any time.

timeline_in() { find "$1/pg_wal" -maxdepth 1 -printf '%f\n' 2>/dev/null | grep -oE '^[0-9A-F]{8}' | sort | tail -n 1; }

# Runs while the service is stopped, before the staged database has archived anything.
database_stamp() {
  new=$staging/new/data
  line=$(timeline_in "$new") previous=''
  [ -e "$new/pg_wal/$line.history" ] || return 0
  if [ "$(identifier_in "$data" 2>/dev/null)" = "$(identifier_in "$new")" ]; then
    previous=$(timeline_in "$data")
    last=$(find "$data/pg_wal/archive_status" -printf '%f\n' 2>/dev/null | grep -oE '^[0-9A-F]{24}' | sort | tail -n 1)
    previous=${previous:+$previous $last}
  fi
  echo "# bricklayer: $line since $(now) after $previous" |
    as_postgres dd of="$new/pg_wal/$line.history" oflag=append conv=notrunc,fsync status=none
}

# history_of TIMELINE: prints nothing if it has expired.
history_of() {
  if [ -n "$source" ] && [ -s "$source/pg_wal/$1.history" ]; then
    cat -- "$source/pg_wal/$1.history"
  elif echo "$histories" | grep -q "^$1 "; then
    backrest repo-get "archive/$name/$archive/$1.history" || fail "the history of timeline $1 cannot be read"
  fi
}

# read_stamp TIMELINE: sets `since`, `previous` and `previous_end`, the last WAL file of that timeline. Each can be empty.
read_stamp() {
  history=$(history_of "$1")
  read -r since _ previous previous_end <<STAMP
$(echo "$history" | sed -n "s/^# bricklayer: $1 since //p" | tail -n 1)
STAMP
  if [ $((0x${previous:-0})) -ge $((0x$1)) ]; then previous='' previous_end=''; fi
  # A restore by hand leaves no comment. The time of the file is wrong in a copy of the repository.
  : "${since:=$(echo "$histories" | sed -n "s/^$1 //p")}"
  # Without a history, a timeline is as old as its backups.
  : "${since:=$(awk -v it="$1" -v id="$archive" '$7 "" == it && $9 == id { print $4; exit }' "$state/catalog")}"
}

# newest_below TIMELINE: prints the highest lower timeline that is younger than the backup, or that of the backup.
newest_below() {
  for other in $(echo "$histories" | cut -c 1-8 | sort -r); do
    if [ $((0x$other)) -ge $((0x$1)) ] || [ $((0x$other)) -le $((0x$backup_line)) ]; then continue; fi
    read_stamp "$other"
    if [ "$since" -ge "$began" ]; then echo "$other" && return; fi
  done
  echo "$backup_line"
}

# find_timeline TIME: sets `line` to the timeline that the service had then, and `current_line` to its last one.
# `line_end` is the last WAL file of `line`, if that is known.
find_timeline() {
  histories=$(backrest repo-ls --output=json --filter='\.history$' "archive/$name/$archive")
  histories=$(printf %s "$histories" | jq -r 'to_entries[] | select(.key != ".") | "\(.key[0:8]) \(.value.time)"')
  current_line=$(if [ -n "$source" ]; then timeline_in "$source"; fi)
  if [ -z "$current_line" ]; then
    current_line=$(read_backup "$(grep "$tab$archive$tab" "$state/catalog" | tail -n 1)" && newest_below FFFFFFFF)
  fi
  line=$current_line line_end=''
  if [ "$1" = latest ]; then return; fi
  if [ "$limit" -eq "$ended" ]; then line=$backup_line; fi
  while [ "$line" != "$backup_line" ]; do
    read_stamp "$line"
    if [ -n "$since" ] && [ "$since" -lt "$limit" ]; then return; fi
    line_end=$previous_end
    line=${previous:-$(newest_below "$line")}
  done
}

# position LSN
position() { echo $(((0x${1%/*} << 32) + 0x${1#*/})); }

# Prints those of the `candidates` from which `line` descends.
ancestors() {
  history=$(history_of "$line") own=$archive
  echo "$candidates" | while IFS= read -r candidate; do
    read_backup "$candidate"
    [ "$archive" = "$own" ] || continue
    if [ "$backup_line" != "$line" ]; then
      fork=$(echo "$history" | awk -v it=$((0x$backup_line)) '$1 == it { print $2 }')
      if [ -z "$fork" ] || [ "$(position "$fork")" -lt "$(position "$end_position")" ]; then continue; fi
    fi
    echo "$candidate"
  done
}

# Prints the highest timeline that any repository of the database has.
highest_timeline() {
  {
    printf '%s\n' "$current_line" "$histories"
    for peer in $(peers); do awk '$1 == "archive" { print $3 }' "${state%/*}/$peer/catalog" 2>/dev/null || :; done
  } | cut -c 1-8 | sort | tail -n 1
}
