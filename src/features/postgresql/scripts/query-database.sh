# query-database DIR...: prints the state of each data directory, directly from the brick. If a directory cannot be
# read, its line is left out, and the script fails at the end.
set -u
unfinished() {
  unfinished=no
  if [ -e "$1.new" ] || [ -L "$1.new" ]; then unfinished=yes; fi
  # A running make-database locks this file. It can belong to an earlier run of bricklayer that has lost its connection.
  if [ -e "$lock" ] && ! flock -n "$lock" true; then unfinished=busy; fi
}

query() {
  state=absent version=- identifier=-
  if [ -f "$1/PG_VERSION" ]; then
    state=present
    read -r version <"$1/PG_VERSION" || :
    case $version in '' | *[!0-9.]*) version=- ;; esac
    # In every version, the first eight bytes are the "Database system identifier" that pg_controldata prints.
    if [ -f "$1/global/pg_control" ]; then
      identifier=$(od -An -t u8 -N 8 -- "$1/global/pg_control") || return 1
      identifier=${identifier##* }
    fi
    case $identifier in '' | 0) identifier=- ;; esac
  elif [ -d "$1" ] && [ ! -L "$1" ]; then
    first=$(find "$1" -mindepth 1 -print -quit) || return 1
    if [ -n "$first" ]; then state=foreign; fi
  elif [ -e "$1" ] || [ -L "$1" ]; then
    state=foreign
  fi
  unfinished "$1"
  printf '%s\t%s\t%s\t%s\t%s\n' "$1" "$state" "$version" "$identifier" "$unfinished"
}

lock=/run/bricklayer/make-database.lock
failed=0
for path; do query "$path" || failed=1; done
exit "$failed"
