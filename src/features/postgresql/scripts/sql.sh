# sql USER BIN PORT [NAME=VALUE]...: runs the SQL on standard input on this node's PostgreSQL. It connects as the system
# user USER over the local socket. The SQL refers to a VALUE as :'NAME' or :"NAME", and psql quotes it.
sql() {
  user=$1 bin=$2 port=$3
  shift 3
  for variable in "$@"; do
    set -- "$@" --set "$variable"
    shift
  done
  PGCONNECT_TIMEOUT=5 runuser -u "$user" -- "$bin/psql" -XAtq -F "$(printf '\t')" --set ON_ERROR_STOP=1 \
    -h /var/run/postgresql -p "$port" -d template1 "$@"
}
