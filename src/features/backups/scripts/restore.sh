# shellcheck disable=SC2154 # see settings.sh

# A restore keeps its state on the volume, so that any node can continue it. Each phase can be repeated:
#
#   staging → staged → clearing → filling → swapped      and back:      unfilling → unclearing → returned
phase() {
  if [ -e "$staging/phase" ]; then cut -f 1 "$staging/phase"; else echo none; fi
}

# Whether the data in use is complete: either the old or the restored one.
is_whole() { case $(phase) in none | staging | staged | swapped | returned) ;; *) return 1 ;; esac; }
need_whole() { is_whole || fail 'a restore has exchanged only a part of the data; continue or cancel it first'; }

# enter PHASE [TIME JOB]
enter() {
  details=${2:+$2$tab$3}
  sync -- "$staging" "$root"
  printf '%s\t%s\n' "$1" "${details:-$(cut -f 2- "$staging/phase")}" | (put "$staging/phase" 0600)
  copy_phase
}

# `status` reads this copy, because the volume could hang.
copy_phase() {
  if is_mounted && [ -e "$staging/phase" ]; then
    record "$state/restore" "$(cat "$staging/phase")"
  else
    rm -f -- "$state/restore"
  fi
}

# Other nodes look for this folder. If they do so during the mkdir, the brick creates the folder's handle twice, and
# GlusterFS 10 and 11 undo the mkdir with "File exists".
make_staging() {
  install -d -m 0711 -- "$staging" 2>/dev/null || { sleep 1 && install -d -m 0711 -- "$staging"; }
}

# Renames first, because a part of the directory would look like an unfinished restore.
remove_staging() {
  rm -rf -- "$staging.old"
  if [ -e "$staging" ]; then mv -T -- "$staging" "$staging.old"; fi
  sync -- "$root"
  copy_phase
  rm -rf -- "$staging.old"
}

# stage TIME JOB: restores next to the current data, which stays in use.
stage() {
  need_mount
  case $(phase) in none | staging | staged | returned) ;; *) fail 'another restore is not finished' ;; esac
  if [ "$1" = latest ] || [ "$(phase)" != staged ] || [ "$(cut -f 2 "$staging/phase")" != "$1" ] ||
    ! grep -qsxF "$name" "$staging/backup"; then
    make_staging
    enter staging "$1" "$2"
    record "$staging/backup" "$name"
    "${kind}_stage" "$staging/new" "$1"
  fi
  enter staged "$1" "$2"
}

# attributes_of FOLDER: prints its ACLs and extended attributes, without those of GlusterFS and bricklayer.
attributes_of() {
  all=$(cd "$1" && getfattr -d -e hex -m '^(user\.|system\.posix_acl_|security\.NTACL$)' .)
  printf '%s\n' "$all" | grep -v '^user\.bricklayer\.\|^#\|^$' || :
}

clear_attributes() {
  attributes=$(attributes_of "$1")
  printf '%s\n' "$attributes" | while IFS='=' read -r key _; do [ -z "$key" ] || setfattr -x "$key" -- "$1"; done
}

# copy_access FROM TO
copy_access() {
  clear_attributes "$2"
  chown --reference="$1" -- "$2"
  chmod --reference="$1" -- "$2"
  attributes=$(attributes_of "$1")
  if [ -n "$attributes" ]; then printf '# file: .\n%s\n' "$attributes" | (cd "$2" && setfattr --restore=-); fi
}

list_old() { if [ -e "$staging/old/data" ]; then ls -A -- "$staging/old/data"; fi; }

# A restore leaves no file behind, so this attribute tells a backup on another node that the files were exchanged.
mark_exchange() { setfattr -n user.bricklayer.exchange -v "$(cat /proc/sys/kernel/random/uuid)" -- "$root"; }
last_exchange() { getfattr --absolute-names -d -m '^user\.bricklayer\.exchange$' -- "$root"; }

# take_out FOLDER: moves the data that is in use to FOLDER/data.
take_out() {
  mkdir -p -- "$1"
  if [ "$kind" = files ]; then
    mark_exchange
    find -H "$root" -mindepth 1 -maxdepth 1 ! -name "${staging##*/}*" ! -name .trashcan ! -name .shard \
      ! -name .bricklayer-image -exec mv -t "$1/data" -- {} +
    sync -- "$1/data"
  elif [ -e "$data" ]; then
    mv -T -- "$data" "$1/data"
    sync -- "$1" "${data%/*}"
  fi
}

# put_in FOLDER: the reverse.
put_in() {
  if [ "$kind" = files ]; then
    find "$1/data" -mindepth 1 -maxdepth 1 -exec mv -t "$root" -- {} +
    copy_access "$1/data" "$root"
    mark_exchange
  elif [ -e "$1/data" ]; then
    mkdir -p -- "${data%/*}"
    mv -T -- "$1/data" "$data"
    sync -- "${data%/*}"
  fi
}

prepare_move() {
  need_mount
  interrupt_jobs
  lock
  if [ "$kind" != files ] && "${kind}_runs"; then fail 'the database is still running'; fi
}

swap() {
  prepare_move
  if [ "$(phase)" = staged ]; then
    if [ "$kind" = files ]; then
      mkdir -p -- "$staging/old/data"
      copy_access "$root" "$staging/old/data"
    else
      "${kind}_stamp"
    fi
    enter clearing
  fi
  if [ "$(phase)" = clearing ]; then
    take_out "$staging/old"
    list=$(list_old)
    printf '%s\n' "$list" | (put "$staging/old/list" 0600)
    enter filling
  fi
  if [ "$(phase)" = filling ]; then
    put_in "$staging/new"
    enter swapped
  fi
  update_outline
}

swap_back() {
  prepare_move
  case $(phase) in
    filling | swapped | unfilling)
      # If a user has moved the old data back, it would now be taken for the restored data, and removed.
      if [ -e "$staging/old/list" ] && [ "$(list_old)" != "$(cat "$staging/old/list")" ]; then
        fail "the old data in $staging/old/data was changed; end the restore by hand, as the runbook describes"
      fi
      enter unfilling
      ;;
    clearing) enter unclearing ;;
  esac
  if [ "$(phase)" = unfilling ]; then
    take_out "$staging/new"
    enter unclearing
  fi
  if [ "$(phase)" = unclearing ]; then
    put_in "$staging/old"
    # After the loss of all nodes, only a later backup shows that the restored timeline was abandoned.
    if [ "$kind" = database ] && [ -d "$data" ]; then mark_gap "$common_gap" cancelled; fi
    enter returned
  fi
  update_outline
}

finish() {
  need_mount
  step 'removing the data that is no longer needed'
  need_whole
  # `status` must no longer suggest continuing, which would restore again.
  rm -f -- "$state/restore"
  if [ "$kind" != files ] && [ "$(phase)" = swapped ]; then
    "${kind}_archive_rest"
    # An unreachable second repository must not block the restore. It gets a full backup of the new timeline.
    for peer in $(peers | grep -vxF "$name"); do timeout 300 "$self" "$peer" archive-rest || :; done
  fi
  # From now on, the backups are those of this volume.
  if [ "$kind" = files ] && [ "$(phase)" = swapped ]; then
    adopt
    for peer in $(peers | grep -vxF "$name"); do timeout 300 "$self" "$peer" adopt || :; done
  fi
  remove_staging
}

# Gives the last backup of a lost volume the ID of this one. The lost nodes can have left locks.
adopt() {
  if [ "$(saved_source)" = "$(volume_id)" ]; then return; fi
  refresh_catalog
  read_last_backup
  if [ -z "$label" ] || [ "$(saved_source)" = "$(volume_id)" ]; then return; fi
  locking_restic 'the repository cannot be unlocked' unlock --remove-all
  locking_restic 'the snapshot cannot be tagged' tag --remove "volume=$(saved_source)" --add "volume=$(volume_id)" "$label"
  refresh_catalog
}

clean_scratch() {
  stop_server "$beside_unit"
  rm -rf -- "$scratch/beside"
}
