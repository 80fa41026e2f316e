# as_user PROGRAM...: unlike `runuser`, this opens no session, which would take longer than the program and be logged.
as_user() { setpriv --reuid="$user" --regid="$group" --init-groups -- "$@"; }

# certificate_error USER BIN DATADIR OPTION...: `postgres` reads the files for TLS only when it really starts. Relative
# paths are not checked if DATADIR is `-`.
certificate_error() {
  user=$1 bin=$2 data=$3
  shift 3
  if [ "$(as_user "$bin/postgres" -C ssl "$@" 2>/dev/null)" != on ]; then return; fi
  for setting in ssl_cert_file ssl_key_file ssl_ca_file; do
    path=$(as_user "$bin/postgres" -C "$setting" "$@" 2>/dev/null)
    case $path in
      '') continue ;;
      /*) if as_user test -r "$path"; then continue; fi ;;
      *) if [ "$data" = - ] || [ -e "$data/$path" ]; then continue; fi ;;
    esac
    printf 'ssl is on, but %s cannot read the %s "%s"\n' "$user" "$setting" "$path"
    return
  done
}

# settings_error USER BIN DATADIR OPTION...: prints why PostgreSQL would not start with these options, or nothing.
# This runs `postgres` as the system user USER, but only lets it parse its settings. It reads no data and starts no
# server.
settings_error() {
  user=$1 bin=$2 data=$3
  shift 3
  if ! group=$(id -g -- "$user" 2>&1); then
    printf '%s\n' "$group"
    return
  fi
  if ! output=$(as_user "$bin/postgres" -C shared_preload_libraries "$@" 2>&1); then
    reason=$(printf '%s\n' "$output" | sed -n 's/^.* LOG:  //p' | grep -v '^skipping missing configuration file' | head -n 1)
    printf '%s\n' "${reason:-$(printf '%s\n' "$output" | tail -n 1)}"
    return
  fi
  certificate_error "$user" "$bin" "$data" "$@" | grep . && return
  # `postgres` loads libraries only when it really starts, so check here that they exist. Only `pg_config` knows their
  # directory, and not every node has it.
  libraries=$(printf '%s\n' "$output" | sed '/ LOG:  /d' | tr , '\n' | tr -d ' "')
  if [ -z "$libraries" ] || ! folder=$("$bin/pg_config" --pkglibdir 2>/dev/null); then return; fi
  printf '%s\n' "$libraries" | while read -r library; do
    file=$folder/${library#\$libdir/}
    case $library in /*) file=$library ;; esac
    if [ -e "$file" ] || [ -e "$file.so" ]; then continue; fi
    # With another search path, the library may be elsewhere.
    search=$(as_user "$bin/postgres" -C dynamic_library_path "$@" 2>/dev/null </dev/null)
    if [ "$search" = "\$libdir" ]; then printf 'could not access file "%s" of shared_preload_libraries\n' "$library"; fi
    break
  done
}
