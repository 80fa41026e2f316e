# shellcheck disable=SC2154,SC2034 # see settings.sh

# After a failure, a scheduled job is tried again after this many seconds.
retry_after=600

# A node runs one job of a backup at a time.
lock() {
  mkdir -p -- "$run"
  exec 9>"$run/lock"
  flock "$@" 9
}

is_busy() { [ -e "$run/lock" ] && ! flock -n -s "$run/lock" true; }

stop_jobs() { systemctl stop "$timer.servic[e]" "bricklayer-job-$name:*"; }

# A restore does not wait for a backup, a verification or an earlier attempt, also not for those of another repository.
interrupt_jobs() {
  for peer in $(peers); do
    other=${run%/*}/$peer
    if running=$(cat "$other/interruptible" 2>/dev/null) && [ ! -e "$other/result.$running" ]; then
      record "$other/result.$running" "failed${tab}a restore has interrupted the job"
      stop_server "bricklayer-job-$peer:$running"
    fi
    systemctl stop "bricklayer-backup-$peer.servic[e]" "bricklayer-copy-$peer:recover[y]"
    if is_mounted; then release_hold "$peer"; fi
  done
}

stop_helpers() { stop_server "$recovery_unit" && stop_server "$snapshots_unit"; }

# start_job ID TASK [ARGUMENT]...: runs a job in the background, so that it survives the connection.
start_job() {
  if systemctl is-active --quiet "bricklayer-job-$name:$1"; then return; fi
  case $2 in
    stage) interrupt_jobs ;;
    finish) stop_jobs ;;
  esac
  # systemd would expand variables in the arguments.
  for word; do
    set -- "$@" "$(printf %s "$word" | sed 's/\$/$$/g')"
    shift
  done
  systemd-run --quiet --collect --unit "bricklayer-job-$name:$1" -- "$self" "$name" job "$@"
}

# attempt TASK [ARGUMENT]...: runs a task, records its result, and sets `said` to its last line.
attempt() {
  stop_helpers
  if is_mounted; then start_programs; fi
  step starting
  status=0 at_start=$("${kind}_state")
  "$self" "$name" task "$@" >"$run/said" 2>"$run/error" 9>&- || status=$?
  if [ "$1" = backup ]; then start_programs || :; fi
  stop_helpers
  rm -rf -- "$scratch/verify"
  if [ "$status" -eq 0 ]; then
    said=$(tail -n 1 "$run/said")
    rm -f -- "$state/failed-$1"
    return
  fi
  said=$(tail -n 1 "$run/error" | tr '\t' ' ')
  : "${said:=the job was ended}"
  case $1 in
    # A job that a move or a restore has interrupted is repeated at the next tick.
    backup | verify) [ "$at_start" != "$("${kind}_state")" ] || record "$state/failed-$1" "$(now)$tab$said" ;;
    stage) if is_mounted && [ "$(phase)" = staging ]; then remove_staging; fi ;;
    beside) clean_scratch ;;
    finish) copy_phase ;;
  esac
  return 1
}

job() {
  id=$1
  shift
  lock
  case $1 in backup | verify | stage) record "$run/interruptible" "$id" ;; esac
  case $1 in
    stage) set -- "$@" "$id" ;;
    # A user who asks for a backup may have to free the repository, in which no new backup can age the old ones.
    backup) set -- backup "${2:-}" "$(now)" ;;
  esac
  result=failed
  if attempt "$@"; then result='done'; fi
  record "$run/result.$id" "$result$tab${said:--}"
  flock -u 9
  # The restored database needs a backup of its own.
  if [ "$1" = finish ]; then systemctl start --no-block "$timer.service"; fi
}

task() {
  make_scratch
  case $1 in
    backup)
      need_mount
      need_whole
      refresh_catalog
      # If that fails, the new backup is still needed.
      "$self" "$name" expire before "${3:-0}" || :
      # Two backups of the same data would disturb each other's dump or hold. pgBackRest 2.45 refuses the second one.
      step 'waiting for another backup'
      exec 8>"${run%/*}/$volume:lock"
      flock 8
      need_mount
      "${kind}_backup" "${2:-}"
      flock -u 8
      refresh_catalog
      # This reads the settings again, whose `keep` may be longer by now.
      "$self" "$name" expire after 0
      read_last_backup
      need_sound_pages
      echo "backup $label is complete"
      ;;
    verify)
      is_test=yes
      "${kind}_verify" "$scratch/verify"
      refresh_catalog
      record "$state/tested" "$(now)"
      if ! is_live; then record "$state/verified" "$(now)"; fi
      ;;
    beside)
      clean_scratch
      "${kind}_beside" "$scratch/beside" "$2" "${3:-}"
      ;;
    clean) clean_scratch ;;
    stage) stage "$2" "$3" ;;
    finish) finish ;;
  esac
}

# is_due LAST PERIOD OFFSET DELAY: whether a scheduled time has passed since LAST, and DELAY seconds after it.
is_due() {
  at=$(($(now) - $4 - $3))
  # A period of 31 days stands for the months of the calendar.
  if [ "$2" -eq 2678400 ]; then at=$(date -u -d "$(date -u -d "@$at" +%Y-%m-01)" +%s); else at=$((at / $2 * $2)); fi
  [ "$1" -lt $((at + $3)) ]
}

has_just_failed() { [ -s "$state/failed-$1" ] && [ $(($(now) - $(cut -f 1 "$state/failed-$1"))) -lt "$retry_after" ]; }

scheduled() { has_just_failed "$1" || attempt "$@" || fail "$said"; }

# Runs every minute on each node. The repository shows whether a backup is due, so a backup that a failover has
# interrupted is repeated, and a completed one is not.
tick() {
  if [ "$kind" = database ]; then wake_checkpointer; fi
  lock -n || exit 0
  step 'reading the repository'
  if [ "$kind" != database ]; then trim_cache; fi
  if is_mounted; then start_programs; fi
  copy_phase
  is_catalog_enough || refresh_catalog
  is_mounted && is_whole || exit 0
  # A restore is about to stop the service itself.
  if [ -n "$stop" ] && [ -e "$staging" ] && [ "$(age_of "$staging")" -lt "$retry_after" ]; then exit 0; fi
  grep -qx "repository${tab}ready" "$state/catalog" && active=$("${kind}_source") || exit 0
  IFS=$tab read -r _ source line lag has_gap <<ACTIVE
$active
ACTIVE
  if [ "$kind" = database ] && [ "$lag" != - ] && is_upgraded; then
    scheduled backup full
    return
  fi
  # New, empty machines must not bury the backups of the lost ones.
  if grep '^source' "$state/catalog" | grep -qvx "source$tab$source"; then exit 0; fi
  if [ "$kind" != files ] && { [ "$lag" = - ] || ! "${kind}_is_archiving"; }; then exit 0; fi
  read_last_backup
  if [ -z "$label" ]; then
    # The node that has created the repository makes the first backup.
    if [ "$kind" != files ] || ! is_locked; then scheduled backup full; fi
  elif [ "$kind" != files ] && [ $((0x$backup_line)) -gt $((0x$line)) ] &&
    ! grep -qsxE 'cancelled|upgraded' "$gap" "$common_gap"; then
    said='a restored copy of the database writes to the repository; end its backup, then make one here'
    record "$state/failed-backup" "$(now)$tab$said"
  elif [ "$backup_line" != "$line" ] || [ "$has_gap" = yes ]; then
    scheduled backup full
  elif is_due "$began" "$period" "$offset" "$delay"; then
    if [ "$kind" != files ] || ! is_locked; then scheduled backup; fi
  elif [ -n "$verify_period" ] && [ "$delay" -eq 0 ] && ! is_damaged && { grep -q '^good' "$state/catalog" ||
    is_due "$(grep -s . "$state/tested" || grep -s . "$state/verified" || echo 0)" "$verify_period" "$verify_offset" 0; }
  then
    scheduled verify
  fi
}

# job_state ID: waits up to 2 s for the end of a job, and prints its state. Prints nothing if it has not started.
job_state() {
  # In this order, a job that ends meanwhile never looks as if it had not started.
  if [ ! -e "$run/result.$1" ] && systemctl is-active --quiet "bricklayer-job-$name:$1"; then
    flock -s -w 2 "$run/lock" true || :
    [ -e "$run/result.$1" ] || { printf 'running\t-\n' && return; }
  fi
  if [ -e "$run/result.$1" ]; then cat "$run/result.$1"; fi
}

# query [ID]: prints the state of the backup on this node. It does not access the repository. With the ID of a job, it
# also prints the state of that job, and reads the phase of a restore from the volume.
query() {
  job_line=''
  if [ $# -gt 0 ]; then job_line=$(job_state "$1"); fi
  printf 'now\t%s\n' "$(now)"
  if is_configured; then printf 'configured\nsince\t%s\n' "$(stat -c %Y -- "$state/checksums")"; fi
  if [ -e "$state/catalog" ]; then
    awk '$1 == "backup" { last = $0; next } $1 != "now" { print } END { if (last) print last }' "$state/catalog"
  fi
  for file in failed-repository failed-backup failed-verify verified; do
    if [ -s "$state/$file" ]; then printf '%s\t%s\n' "$file" "$(cat "$state/$file")"; fi
  done
  if is_mounted; then
    echo mounted
    # A connection to the database costs more than all the rest, and only a job that is still to start needs it.
    case $job_line in
      running* | done*) ;;
      *) if "${kind}_source" && [ "$kind" = database ]; then database_predecessors || :; fi ;;
    esac
  fi
  if [ -e "$surplus" ]; then printf 'surplus\t%s\n' "$(expired_at 0 | wc -l)"; fi
  if [ -e "$scratch/beside" ]; then printf 'beside\t%s\n' "$scratch/beside"; fi
  if is_busy && [ -e "$run/step" ]; then
    percent=$(tail -n 5 "$run/log" | sed -n 's/.*, \([0-9]*\)[.0-9]*%).*/\1/p; s/^\[[0-9:]*\] *\([0-9]*\)[.0-9]*%.*/\1/p')
    printf 'busy\t%s\t%s\n' "$(cat "$run/step")" "$(echo "${percent:--}" | tail -n 1)"
  fi
  if [ $# -eq 0 ]; then
    if [ -s "$state/restore" ]; then printf 'restore\t%s\n' "$(cat "$state/restore")"; fi
    return
  fi
  if [ -n "$job_line" ]; then printf 'job\t%s\n' "$job_line"; fi
  if ! is_mounted; then return; fi
  # This fails if the volume cannot be read, which would otherwise look like a restore that has ended.
  entries=$(ls -A -- "$root")
  case $entries in *"${staging##*/}"*) echo leftovers ;; esac
  if [ -e "$staging/phase" ]; then printf 'restore\t%s\n' "$(cat "$staging/phase")"; fi
  if [ "$kind" != files ] && identifier=$("${kind}_identifier"); then printf 'identifier\t%s\n' "$identifier"; fi
}

case $command in
  catalog)
    config=${1:-$config}
    catalog
    ;;
  configure | remove | query | tick | job | task | swap | fetch | deliver | expire | adopt | archiver) "$command" "$@" ;;
  create) create_repository ;;
  accept-keep) rm -f -- "$surplus" ;;
  mount) mount_repository ;;
  probe) run_restic cat config --no-lock --no-cache ;;
  mount-snapshots) run_restic mount --no-lock "$snapshots" ;;
  archive-rest) "${kind}_archive_rest" ;;
  start-archiver) start_archiver ;;
  start) start_job "$@" ;;
  swap-back) swap_back ;;
  # pgBackRest checks that the `archive_command` contains its name.
  pgbackrest-push) push "$@" ;;
  *) fail "$command is not a command" ;;
esac
