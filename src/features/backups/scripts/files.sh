# shellcheck disable=SC2154,SC2034 # see settings.sh

# assignment NAME: prints a line of shell that exports standard input as the variable NAME.
assignment() { sed "s/'/'\\\\''/g; s/^/export $1='/; s/\$/'/"; }

files_config() {
  secret password | assignment RESTIC_PASSWORD
  echo "export RESTIC_CACHE_DIR=$scratch/cache"
  if [ "$type" != s3 ]; then
    echo "export RESTIC_REPOSITORY=$location"
    return
  fi
  echo "export RESTIC_REPOSITORY=s3:https://$host:$host_port/$bucket$location AWS_DEFAULT_REGION=$region"
  secret s3-key | assignment AWS_ACCESS_KEY_ID
  secret s3-secret | assignment AWS_SECRET_ACCESS_KEY
  if [ -s "$folder/ca.pem" ]; then echo "export SSL_CERT_FILE=$(live_authority)"; fi
}

run_restic() (
  # shellcheck source=/dev/null
  . "$config"
  RESTIC_PROGRESS_FPS=0.5 exec restic "$@"
)

restic_error() { grep -am 1 -i 'fatal\|error' "$run/log" | sed 's/^Fatal: //; s/^ignoring error for //' | grep . || :; }

# logged_restic WHAT ARGUMENT...
logged_restic() {
  what=$1
  shift
  run_restic "$@" >"$run/log" 2>&1 || fail "$what: $(restic_error)"
}

files_catalog() {
  if ! info=$(run_restic snapshots --no-lock --no-cache --quiet --json --tag complete 2>&1); then
    case $info in
      *'wrong password'*) fail 'the password does not open the repository' ;;
      *'config: no such file'* | *'specified key does not exist'*)
        printf 'repository\tempty\n'
        return
        ;;
    esac
    fail "the repository cannot be read: $(printf '%s\n' "$info" | sed 's/^Fatal: //' | head -n 1)"
  fi
  printf 'repository\tready\n'
  # All snapshots are made in UTC.
  printf '%s\n' "$info" | tail -n 1 | jq -r '(. // []) | sort_by(.time) |
    ((.[-1].tags // [])[] | select(startswith("volume=")) | ["source", .[7:]]),
    (.[] | (.time[0:19] + "Z" | fromdate) as $at | ([.tags[] | select(startswith("ended="))[6:] | tonumber][0]) as $to |
      ["backup", .short_id, "snapshot", $at, $to // $at, "-", "-"]) | @tsv'
}

files_create() { logged_restic 'the repository cannot be created' init; }

volume_id() { sed -n 's/^volume-id=//p' "/var/lib/glusterd/vols/$volume/info"; }

files_source() { is_mounted && printf 'active\t%s\t-\t-\tno\n' "$(volume_id)"; }

# Whether another node is backing up. `unlock` removes only the locks of programs that have ended.
is_locked() { run_restic unlock >/dev/null && [ -n "$(run_restic list locks --no-lock --quiet)" ]; }

files_backup() {
  step 'backing up the files'
  logged_restic 'the repository cannot be unlocked' unlock
  # Another node may be restoring the volume.
  status=0 exchange=$(last_exchange)
  need_whole
  # If the path of the mount is a symbolic link, restic would save only that link.
  real=$(readlink -f -- "$root")
  # With its working directory on the volume, restic is ended before the volume is unmounted.
  (cd "$root" && TZ=UTC run_restic backup --json --host "$name" --tag "volume=$(volume_id)" --ignore-inode \
    --exclude "$real/${staging##*/}*" --exclude "$real/.trashcan" "$real") >"$run/log" 2>"$run/errors" || status=$?
  # Exit status 3 means that the snapshot lacks files. That is fine for files that were deleted meanwhile.
  if [ "$status" -eq 3 ] && is_mounted && ! grep '"message_type":"error"' "$run/errors" |
    grep -qv '"Err":2}\|no such file or directory'; then status=0; fi
  if [ "$status" -ne 0 ]; then
    fail "restic has failed: $(head -n 1 "$run/errors" | sed 's/^Fatal: //; s/^{.*"item":"\(.*\)"}$/cannot read \1/')"
  fi
  need_whole
  [ "$(last_exchange)" = "$exchange" ] || fail 'a restore has changed the volume during the backup'
  # restic also saves an incomplete snapshot, so only one with this tag counts. It records only when a backup began.
  logged_restic 'the snapshot cannot be tagged' tag --add "complete,ended=$(now)" \
    "$(jq -r 'select(.message_type == "summary").snapshot_id' "$run/log")"
  step 'removing expired backups'
  # A restore to the oldest time that is kept needs the last backup before it.
  needed=$(awk -v from="$(($(now) - keep_days * 86400))" '$1 == "backup" && $5 >= from { n++ } END { print n + 2 }' \
    "$state/catalog")
  logged_restic 'expired backups cannot be removed' forget --group-by '' --tag complete --keep-last "$needed"
  logged_restic 'expired backups cannot be removed' forget --group-by '' --keep-tag complete --keep-within 1d --prune
}

# extract FOLDER TIME [PATH]: restores the files of the volume to FOLDER/data, or only those below PATH.
extract() {
  choose_backup "$2"
  step "restoring backup $label"
  rm -rf -- "$1"
  install -d -m 0700 -- "$1"
  saved=$(run_restic snapshots --no-lock --json "$label" | jq -r '.[0].paths[0]')
  only=${3:-}
  # The volume may have had another path when it was saved.
  case $only in "$saved"/*) ;; *) only=$saved/${only#"$root"/} ;; esac
  only=$(printf '%s\n' "$only" | sed 's|//*|/|g; s|/$||')
  size=$(run_restic ls --no-lock --json --recursive "$label" "$only" 2>"$run/log" |
    jq -n 'reduce (inputs | select(.struct_type == "node")) as $file (null; . + ($file.size // 0))')
  if [ -s "$run/log" ]; then fail "backup $label cannot be read: $(head -n 1 "$run/log")"; fi
  [ "$size" != null ] || fail "backup $label does not contain $only"
  need_space "$1" "$size"
  logged_restic "backup $label cannot be restored" restore --target "$1/tree" \
    --include "$(printf '%s\n' "$only" | sed 's/[][*?\\]/\\&/g')" "$label"
  mv -T -- "$1/tree$saved" "$1/data"
}

# A backup keeps running if its lines are deleted, so the planner does not know all repositories.
need_no_repository() {
  for other in "${folder%/*}"/*/backup.settings; do
    grep -qx type=directory "$other" || continue
    place=$(sed -n 's/^base=//p' "$other")$(sed -n 's/^below=//p' "$other")
    case $place in "$root"/*) fail "the restore would delete the repository $place; restore with \`--beside\`" ;; esac
  done
}

files_stage() {
  need_no_repository
  extract "$1" "$2"
  step 'syncing the files'
  # A GlusterFS mount does not forward `syncfs` to the bricks.
  find "$1/data" \( -type f -o -type d \) -print0 | xargs -0 -P 8 -n 64 -- sync --
}

# restic checks the hash of everything that it reads.
files_verify() {
  extract "$1" latest
  step 'checking the repository'
  logged_restic 'the repository is damaged' check
  echo "backup $label restores, and the repository is consistent"
}

files_beside() {
  extract "$@"
  echo "$1/data"
}
