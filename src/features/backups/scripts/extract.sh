# shellcheck disable=SC2154,SC2034 # see settings.sh

# Only the holes of files with at least this many bytes count for the space that a restore needs.
large=16777216

# extract FOLDER TIME [PATH]: restores the files of the volume to FOLDER/data, or only those below PATH.
extract() {
  choose_backup "$2"
  step "restoring backup $label"
  make_tree "$1"
  saved=$(run_restic snapshots --no-lock --json "$label" | jq -r '.[0].paths[0]')
  only=${3:-}
  # The volume may have had another path when it was saved.
  case $only in "$saved"/*) ;; *) only=$saved/${only#"$root"/} ;; esac
  only=$(printf '%s\n' "$only" | sed 's|//*|/|g; s|/$||')
  rm -f -- "$run/unreadable"
  read -r small_bytes large_bytes <<SIZES
$(saved_files | jq -nr --argjson large "$large" '
    reduce (inputs | .size // 0) as $size (null; .[if $size < $large then 0 else 1 end] += $size)
    | select(.) | "\(.[0] // 0) \(.[1] // 0)"')
SIZES
  if [ -e "$run/unreadable" ]; then (fail "backup $label cannot be read: $(tail -n 1 "$run/log")") || reject; fi
  [ -n "$small_bytes" ] || fail "backup $label does not contain $only"
  is_thin=false
  if [ "$used" != - ] && [ "$large_bytes" -gt "$used" ]; then is_thin=true large_bytes=$used; fi
  need_space "$1" $((small_bytes + large_bytes))
  if run_restic restore --help | grep -q -e --sparse; then
    restore_files "$1" --sparse
  elif "$is_thin"; then
    restore_thin_files "$1"
  else
    restore_files "$1"
    dig_holes "$1"
  fi
  mv -T -- "$1/tree$saved" "$1/data"
}

# make_tree FOLDER: makes FOLDER/tree, in which new files do not inherit the default ACL of the volume. GlusterFS applies
# a removed ACL until it looks up the folder again, which its cache can delay for ten minutes.
make_tree() {
  rm -rf -- "$1"
  install -d -m 0700 -- "$1"
  clear_attributes "$1"
  for _ in $(seq 660); do
    mkdir -- "$1/tree"
    attributes=$(attributes_of "$1/tree")
    [ -n "$attributes" ] || return 0
    rmdir -- "$1/tree"
    sleep 1
  done
  fail "the default ACL of $1 cannot be removed"
}

saved_files() {
  { run_restic ls --no-lock --json --recursive "$label" "$only" 2>"$run/log" || : >"$run/unreadable"; } |
    grep '"struct_type":"node"'
}

as_pattern() { printf '%s\n' "$1" | sed 's/[][*?\\]/\\&/g'; }

# restore_files FOLDER OPTION...: a lock would only keep others from removing the backup, and a stale one would block this.
restore_files() {
  tree=$1/tree
  shift
  (logged_restic "backup $label cannot be restored" restore --no-lock --target "$tree" \
    --include "$(as_pattern "$only")" "$@" "$label") || reject
}

# restic 0.14 fills holes with zeros. A program would lose its capabilities, and a volume with shards refuses this.
dig_holes() {
  if [ -n "${is_test:-}" ]; then return; fi
  step 'making holes in sparse files'
  find "$1/tree" -type f -size +512k ! -perm /111 -exec sh -c 'for file; do
    touch -r "$file" "$0" && { fallocate --dig-holes "$file" 2>/dev/null; touch -r "$0" "$file"; } || exit
  done' "$run/times" {} +
}

snapshots_unit=bricklayer-copy-$name:snapshots snapshots=$run.snapshots

# If the zeros might not even fit, the largest files are copied from a mount of the repository. That has no hard links.
restore_thin_files() {
  mkdir -p -- "$snapshots" "$1/thin"
  systemd-run --quiet --collect --unit "$snapshots_unit" -p "ExecStopPost=-/bin/umount --lazy $snapshots" \
    -p "ExecStopPost=-/bin/rmdir $snapshots" -- "$self" "$name" mount-snapshots
  until [ -e "$snapshots/ids/$label" ]; do
    systemctl is-active --quiet "$snapshots_unit" || fail "restic cannot mount backup $label"
    sleep 0.2
  done
  find "$snapshots/ids/$label$only" -type f -size "+$((large - 1))c" -links 1 ! -path '*[[:cntrl:]]*' -printf '%s %p\n' |
    sort -rn | head -n 1000 | sed "s|^[0-9]* $snapshots/ids/$label||" >"$run/thin"
  while IFS= read -r file; do set -- "$@" --include "!$(as_pattern "$file")"; done <"$run/thin"
  restore_files "$@"
  dig_holes "$1"
  step 'restoring sparse files'
  while IFS= read -r file; do
    cp -a --sparse=always -- "$snapshots/ids/$label$file" "$1/thin/file" 2>"$run/log" ||
      (fail "backup $label cannot be restored: $(head -n 1 "$run/log")") || reject
    mkdir -p -- "$1/tree${file%/*}"
    mv -T -- "$1/thin/file" "$1/tree$file"
    touch -r "$snapshots/ids/$label${file%/*}" -- "$1/tree${file%/*}"
  done <"$run/thin"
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
  (logged_restic 'the repository is damaged' check --no-lock) || reject
  if grep -q '^good' "$state/catalog" && is_mounted; then
    remove_stale_locks
    locking_restic 'the result cannot be recorded' tag --remove failed --add verified "$label"
    choose_backup latest
  fi
  echo "backup $label restores, and the repository is consistent"
}

files_beside() {
  extract "$@"
  echo "$1/data"
}
