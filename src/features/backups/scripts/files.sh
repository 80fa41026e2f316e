# shellcheck disable=SC2154,SC2034 # see settings.sh

# assignment NAME: prints a line of shell that exports standard input as the variable NAME.
assignment() { sed "s/'/'\\\\''/g; s/^/export $1='/; s/\$/'/"; }

files_config() {
  secret password | assignment RESTIC_PASSWORD
  echo "export RESTIC_CACHE_DIR=$scratch/cache"
  if [ "$type" != s3 ]; then
    echo "$location" | assignment RESTIC_REPOSITORY
    return
  fi
  case $host in *:*) server="[$host]" ;; *) server=$host ;; esac
  echo "s3:${scheme:-https}://$server:$host_port/$bucket$location" | assignment RESTIC_REPOSITORY
  echo "export AWS_DEFAULT_REGION=$region"
  # restic has no variable for this option.
  if [ -n "$uri_style" ]; then
    echo "restic() { command restic -o s3.bucket-lookup=$(echo "$uri_style" | sed s/host/dns/) \"\$@\"; }"
  fi
  secret s3-key | assignment AWS_ACCESS_KEY_ID
  secret s3-secret | assignment AWS_SECRET_ACCESS_KEY
  if [ -s "$folder/ca.pem" ]; then echo "export SSL_CERT_FILE=$(live_authority)"; fi
}

run_restic() (
  # shellcheck source=/dev/null
  . "$config"
  export RESTIC_PROGRESS_FPS=0.5 TZ=UTC
  restic "$@"
)

# Before 0.17.1, restic keeps the snapshots that another node has removed. A run that was killed leaves the other files.
trim_cache() {
  rm -rf -- "$scratch"/cache/restic-check-cache-*
  find "$scratch/cache" -type f \( -path "$scratch/cache/*/snapshots/*" -o -name 'tmp-*' \) -mtime +7 -delete 2>/dev/null || :
}

restic_error() { grep -am 1 -i 'fatal\|error' "$run/log" | sed 's/^Fatal: //; s/^ignoring error for //' | grep . || :; }

# logged_restic WHAT ARGUMENT...
logged_restic() {
  what=$1
  shift
  run_restic "$@" >"$run/log" 2>&1 || fail "$what: $(restic_error)"
}

# locking_restic WHAT ARGUMENT...: with its working directory on the volume, restic is ended before that is unmounted.
locking_restic() (cd "$root" && logged_restic "$@")

# list_snapshots TAGS: prints the line `repository`, and sets `info`. Returns 1 if the repository does not exist.
list_snapshots() {
  make_scratch
  if ! info=$(run_restic snapshots --no-lock --quiet --json --tag "$1" 2>&1); then
    case $info in
      *'wrong password'*) fail 'the password does not open the repository' ;;
      *'config: no such file'* | *'specified key does not exist'*)
        printf 'repository\tempty\n'
        return 1
        ;;
    esac
    fail "the repository cannot be read: $(printf '%s\n' "$info" | sed 's/^Fatal: //' | head -n 1)"
  fi
  printf 'repository\tready\n'
}

files_catalog() {
  list_snapshots complete || return 0
  # All snapshots are made in UTC.
  printf '%s\n' "$info" | tail -n 1 | jq -r --arg has_database "$has_database" '
    def tagged($tag): any(.tags[]; . == $tag);
    def value($key): [.tags[]? | select(startswith($key + "="))[($key | length) + 1:]][0];
    (. // []) | sort_by(.time) | (.[-1] | value("volume") // empty | ["source", .]),
    (.[] | (.time[0:19] + "Z" | fromdate) as $at | ["backup", .short_id, "snapshot", $at, value("ended") // $at, "-", "-",
      (if tagged("failed") then "failed"
       elif $has_database == "" or tagged("service=stopped") then (if tagged("verified") then "verified" else "-" end)
       elif tagged("verified") then "restored" else "live" end),
      "-", "-", value("used") // "-"]) | @tsv'
}

# Whether the catalog needs no new listing, whose cost grows with the number of snapshots.
is_catalog_enough() {
  read_last_backup
  [ "$kind" = files ] && [ -n "$label" ] && [ ! -s "$state/failed-repository" ] && ! grep -q '^good' "$state/catalog" &&
    [ "$(saved_source)" = "$(volume_id)" ] && ! is_due "$began" "$period" "$offset" 0 &&
    timeout -k 5 60 "$self" "$name" probe >/dev/null 2>&1
}

files_connected() { :; }
files_state() { :; }

files_create() { logged_restic 'the repository cannot be created' init; }

volume_id() { sed -n 's/^volume-id=//p' "/var/lib/glusterd/vols/$volume/info"; }

files_source() { is_mounted && printf 'active\t%s\t-\t-\tno\n' "$(volume_id)"; }

locks() { run_restic list locks --no-lock --quiet; }

# restic takes the lock of another host for stale only after 30 minutes. But only one node has the volume of a service.
remove_stale_locks() {
  held=$(locks)
  [ -n "$held" ] || return 0
  all=--remove-all
  for id in $held; do
    holder=$(run_restic cat lock --no-lock --quiet "$id" | jq -r '.hostname | ascii_downcase | split(".")[0]')
    case " $nodes " in *" ${holder:--} "*) ;; *) all='' ;; esac
  done
  locking_restic 'the repository cannot be unlocked' unlock ${all:+"$all"}
}

# Whether another node is backing up.
is_locked() { remove_stale_locks && [ -n "$(locks)" ]; }

# save_files OPTION...: makes a snapshot, and sets `snapshot` to its ID.
save_files() {
  # If the path of the mount is a symbolic link, restic would save only that link.
  real=$(readlink -f -- "$root") status=0
  # The JSON of restic 0.14 lacks the reasons of errors.
  (cd "$root" && need_mount && run_restic backup --host "$name" --tag "volume=$(volume_id)" "$@" \
    --exclude "$real/${staging##*/}*" --exclude "$real/.bricklayer-image" --exclude "$real/.shard" \
    --exclude "$real/.trashcan" "$real") >"$run/log" 2>"$run/errors" || status=$?
  # Otherwise, restic may have saved the empty mount point.
  need_mount
  vanished='no such file or directory|stale (NFS )?file handle|not a directory|too many levels of symbolic links'
  said=$(grep -a '^error: \|^Fatal: ' "$run/errors" | grep -avE ": ($vanished)\$| changed type, refusing" | head -n 1)
  # Exit status 3 means that the snapshot lacks files. That is fine for files that were deleted or replaced meanwhile.
  if [ "$status" -ne 0 ] && { [ "$status" -ne 3 ] || [ -n "$said" ]; }; then
    said=${said#*: }
    fail "restic has failed: ${said:-$(head -n 1 "$run/errors")}"
  fi
  snapshot=$(sed -n 's/^snapshot \([0-9a-f]*\) saved$/\1/p' "$run/log")
  [ -n "$snapshot" ] || fail 'restic has saved no snapshot'
}

# is_unreadable PATH: whether its folder lists a name that cannot be opened, again and again. A damaged file on GlusterFS
# has the same errors as a deleted one.
is_unreadable() {
  for _ in 1 2 3; do
    # shellcheck disable=SC2010 # unlike `find`, this needs nothing but the names
    ls -f -- "${1%/*}" | grep -qxF -- "${1##*/}" || return 1
    if [ -f "$1" ] || [ -d "$1" ]; then (: <"$1"); else stat -- "$1" >/dev/null; fi && return 1
    sleep 1
  done
} 2>/dev/null

need_all_files() {
  grep -a '^error: ' "$run/errors" | sort -u | while IFS= read -r error; do
    path=$real/${error##*" $real/"}
    path=${path%: *}
    if is_unreadable "$path"; then fail "$path cannot be read: ${error##*: }"; fi
  done
}

# files_backup [full]: with `full`, it also reads the files whose size and times have not changed.
files_backup() {
  run_before
  step 'backing up the files'
  need_room
  remove_stale_locks
  # Another node may be restoring the volume.
  exchange=$(last_exchange) tags=complete
  need_whole
  read_last_backup
  # Release f8dbaf4b recorded no size, and could keep old contents.
  if [ "${1:-}" = full ] || [ "$used" = - ]; then save_files --force; else save_files; fi
  # A file that was replaced just then still exists, and belongs in the backup.
  for _ in 1 2; do
    if grep -aq '^error: .*\(file handle\|changed type\)' "$run/errors"; then save_files --parent "$snapshot"; fi
  done
  if [ -n "$stop" ]; then
    # The service is down only for the files that have changed since this first pass.
    draft=$snapshot
    stop_programs
    step 'backing up the last changes'
    start_if_stalled &
    save_files --parent "$draft"
    are_programs_held || fail 'the service has started during the backup'
    start_programs
    locking_restic 'the first pass cannot be removed' forget "$draft"
    tags=$tags,service=stopped
  fi
  need_whole
  [ "$(last_exchange)" = "$exchange" ] || fail 'a restore has changed the volume during the backup'
  need_all_files
  # restic also saves an incomplete snapshot, so only one with a tag counts. It records only when a backup began, and
  # does not know which files have holes.
  used=$(($(stat -f -c '(%b - %f) * %S' "$root")))
  locking_restic 'the snapshot cannot be tagged' tag --add "$tags,ended=$(now),used=$used" "$snapshot"
}

# A new tag changes the ID of a snapshot, so only a failure and the next success get one.
files_mark() { is_mounted && remove_stale_locks && locking_restic 'the result cannot be recorded' tag --add "$1" "$label"; }
