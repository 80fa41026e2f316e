# shellcheck disable=SC2154,SC2034 # see settings.sh

# The catalog is this node's last listing of the repository. README.md describes its lines.
catalog() {
  case $type in
    ssh) { is_repository_mounted && ls -- "$mount_point"; } >/dev/null 2>&1 || fail "$host cannot be reached" ;;
    directory) [ -d "$base" ] || fail "the directory $base does not exist" ;;
  esac
  listing=$("${kind}_catalog")
  # An unmounted directory looks like a new repository.
  if [ "$listing" = "repository${tab}empty" ] && is_known; then
    fail 'the repository is gone: mount it again, or give the backup another name to start a new one'
  fi
  printf 'now\t%s\n%s\n' "$(now)" "$listing"
  printf '%s\n' "$listing" | fates | grep '^good' || :
  if [ "$type" = directory ] && df -l -- "$base" >/dev/null 2>&1; then echo local; fi
}

identity="$kind $type $host $bucket $base$below|$user:$host_port"
# Release f8dbaf4b recorded neither the user nor the port.
is_known() { case $(cat "$state/found" 2>/dev/null) in "$identity" | "${identity%|*}") ;; *) return 1 ;; esac; }

# A repository that is new to this node can have been written with a longer `keep`. Nothing expires while this file exists.
surplus=$state/surplus

save_catalog() {
  record "$state/catalog" "$1"
  rm -f -- "$state/failed-repository"
  case $1 in *"repository${tab}ready"*) record "$state/found" "$identity" ;; esac
  if [ -e "$surplus" ] && [ -z "$(expired_at 0)" ]; then rm -f -- "$surplus"; fi
}

refresh_catalog() {
  if listing=$(timeout -k 5 120 "$self" "$name" catalog 2>"$run/catalog-error.$$"); then
    rm -f -- "$run/catalog-error.$$"
    save_catalog "$listing"
  else
    said=$(tail -n 1 "$run/catalog-error.$$" | tr '\t' ' ')
    rm -f -- "$run/catalog-error.$$"
    record "$state/failed-repository" "$(now)$tab${said:=the repository does not answer}"
    fail "$said"
  fi
}

saved_source() { awk '$1 == "source" { print $2 }' "$state/catalog"; }

# read_backup LINE: sets a variable for each field of a line `backup`.
read_backup() {
  IFS=$tab read -r _ label _ began ended size backup_line check archive end_position used <<BACKUP
$1
BACKUP
}

read_last_backup() { read_backup "$(grep -s '^backup' "$state/catalog" | tail -n 1)"; }
is_live() { [ "$check" = live ] || [ "$check" = restored ]; }
is_damaged() { [ "$check" = damaged ] || [ "$check" = failed ]; }

# choose_backup TIME: reads the last backup that was complete at TIME. `candidates` has all of these, newest first.
choose_backup() {
  refresh_catalog
  grep -q '^backup' "$state/catalog" || fail 'the repository has no backup yet'
  limit=9999999999
  if [ "$1" != latest ]; then limit=$(date -d "$1" +%s); fi
  candidates=$(awk -v limit="$limit" '$1 == "backup" && $5 <= limit' "$state/catalog" | tac)
  [ -n "$candidates" ] || fail 'the repository has no backup from before that time'
  read_backup "$candidates"
}

# Ends a task that has found its backup unusable. The repository records that, so that no node expires the good ones.
reject() {
  if [ -n "${is_test:-}" ] && ! grep -qsi 'no space left on device' "$run/log" "${server_log:-}"; then
    # If the list has changed, another node may have removed or repacked what the test has missed.
    (refresh_catalog && [ "$(grep '^backup' "$state/catalog" | tac)" = "$candidates" ] &&
      "${kind}_mark" failed && refresh_catalog) >/dev/null 2>&1 || :
  fi
  exit 1
}

# fates [NOW]
fates() {
  classify "${keep_hours:-$((${keep_days:-14} * 24))}" "${keep_daily:-0}" "${keep_weekly:-0}" "${keep_monthly:-0}" \
    "${verify_period:-0}" "${1:-0}"
}

expired_at() { fates "$1" <"$state/catalog" | awk '$1 == "expired" { print $2 }'; }

# expire before|after NOW: removes the expired backups. Before a backup, that frees a full repository.
expire() {
  # A new `keep` may be meant for another repository, which `configure` has not accepted yet.
  grep -qsxF "$(sha256sum "$folder/backup.settings")" "$state/checksums" || return 0
  # Another node may be restoring one of them.
  if [ -e "$surplus" ] || [ "$(phase)" = staging ]; then return; fi
  expired=$(expired_at "$2")
  if [ "$1" = before ] && [ -z "$expired" ] && [ ! -e "$state/expiring" ]; then return; fi
  step 'removing expired backups'
  record "$state/expiring" "$(now)"
  "${kind}_expire" "$@"
  rm -f -- "$state/expiring"
  if [ -n "$expired" ]; then refresh_catalog; fi
}
