# query-server USER BIN PORT DATADIR FILE...: checks which database server uses PORT, and whether it has read the FILEs
# since they were last written. Does not access DATADIR, because a volume that does not answer would block the script.
set -u
user=$1 bin=$2 port=$3 data=$4
shift 4
sockets=/var/run/postgresql
ids=- server=off reload=-
if uid=$(id -u -- "$user" 2>/dev/null); then ids=$uid:$(id -g -- "$user"); fi

lock=$sockets/.s.PGSQL.$port.lock
pid='' where='' started=''
if [ -f "$lock" ]; then { read -r pid && read -r where && read -r started; } <"$lock"; fi
case $pid in
  '' | *[!0-9]*) ;;
  *)
    comm=''
    { read -r comm <"/proc/$pid/comm"; } 2>/dev/null
    if [ "$comm" = postgres ] && [ "$where" = "$data" ]; then
      server=ours
    elif [ "$comm" = postgres ]; then
      server=other
    fi
    ;;
esac

ask() {
  printf '%s\n' "$1" | PGCONNECT_TIMEOUT=5 timeout -k 1 6 \
    runuser -u "$user" -- "$bin/psql" -XAtq -h "$sockets" -p "$port" -d template1 2>/dev/null
}
if [ "$server" = ours ]; then
  # Use the time of the rename (ctime), because the server could not read the file before that.
  written=$(stat -c %.6Z -- "$@" 2>/dev/null | sort -n | tail -n 1)
  written=${written:-0}
  # A server reads the files when it starts. This saves a connection, for which the server would access the volume.
  if [ "$started" -gt "${written%.*}" ] 2>/dev/null; then
    reload=no
  else
    case $(ask "select pg_conf_load_time() >= to_timestamp($written)") in
      t) reload=no ;;
      f) reload=needed ;;
    esac
  fi
fi
printf 'user\t%s\nserver\t%s\nreload\t%s\n' "$ids" "$server" "$reload"
