# settings_error USER BIN OPTION...: prints why PostgreSQL would not start with these options, and nothing if it would.
# This runs `postgres` as the system user USER, but only lets it parse its settings. It reads no data and starts no
# server.
settings_error() {
  user=$1 bin=$2
  shift 2
  if ! output=$(runuser -u "$user" -- "$bin/postgres" -C shared_preload_libraries "$@" 2>&1); then
    reason=$(printf '%s\n' "$output" | sed -n 's/^.* LOG:  //p' | grep -v '^skipping missing configuration file' | head -n 1)
    printf '%s\n' "${reason:-$(printf '%s\n' "$output" | tail -n 1)}"
    return
  fi
  # `postgres` loads libraries only when it really starts, so check here that they exist. Only `pg_config` knows their
  # directory, and not every node has it.
  libraries=$(printf '%s\n' "$output" | sed '/ LOG:  /d' | tr , '\n' | tr -d ' "')
  if [ -z "$libraries" ] || ! folder=$("$bin/pg_config" --pkglibdir 2>/dev/null); then return; fi
  printf '%s\n' "$libraries" | while read -r library; do
    file=$folder/${library#\$libdir/}
    case $library in /*) file=$library ;; esac
    if [ -e "$file" ] || [ -e "$file.so" ]; then continue; fi
    # With another search path, the library may be elsewhere.
    search=$(runuser -u "$user" -- "$bin/postgres" -C dynamic_library_path "$@" 2>/dev/null </dev/null)
    if [ "$search" = "\$libdir" ]; then printf 'could not access file "%s" of shared_preload_libraries\n' "$library"; fi
    break
  done
}
