# shellcheck disable=SC2154 # see server.sh
service=$1 action=$2
use_server "$service"
certificate=/etc/bricklayer/tls/mariadb.pem

fail() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}

read_data_dir() { data=$(sed -n 's/^datadir=//p' "$server_folder/my.cnf"); }

# A newer server changes the data so that the older one cannot read it.
check_version() {
  stored=$(read_note "$data" version) installed=$(installed_version)
  [ "$stored" != "$installed" ] || return 0
  if [ "$(objects upgrade)" != "$installed" ] || ! printf '%s\n' "$stored" "$installed" | sort -CV; then
    fail "the database is from MariaDB $stored, but this node has $installed"
  fi
  # After these notes, the nodes with the older series refuse the data too.
  rejected=$(settings_error <"$server_folder/my.cnf")
  [ -z "$rejected" ] || fail "the database stays at MariaDB $stored, because $installed rejects its settings: $rejected"
  write_note "$data" upgrade "$installed"
  begin_timeline "$data"
  write_note "$data" version "$installed"
  update_outline
}

has_current_certificate() { [ ! -e "$certificate" ] || cmp -s -- "$certificate" "$runtime/loaded.pem"; }

# A server that has started without a certificate would need a restart to get one.
copy_certificate() (
  umask 077
  if [ -e "$certificate" ]; then
    cat -- "$certificate"
  else
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj '/CN=MariaDB server' -days 3650 \
      -keyout - 2>/dev/null
  fi >"$runtime/new.pem"
  install -g mysql -m 0640 -- "$runtime/new.pem" "$runtime/server.pem"
)

prepare() {
  read_data_dir
  has_service_files -T "$data" || fail "the database in $data is missing, or its volume is not mounted"
  # The server would create empty files in their place.
  for file in bricklayer-identifier bricklayer-version bricklayer-timeline ibdata1 ib_logfile0; do
    [ -s "$data/$file" ] || fail "the database in $data has lost its file $file; restore it from a backup"
  done
  check_version
  install -d -o mysql -g mysql -m 0700 -- "${server_socket%/*}"
  # `status` reads these copies, because the volume could hang.
  for note in identifier timeline; do read_note "$data" "$note" >"$runtime/$note"; done
  copy_certificate
  mv -f -- "$runtime/new.pem" "$runtime/loaded.pem"
}

run() {
  read_data_dir
  while sleep 10; do "$0" "$service" maintain "$((round = ${round:--1} + 1))" || :; done &
  set -- --defaults-file="$server_folder/my.cnf"
  if ! grep -q '^\(loose_\)\?innodb_buffer_pool_size=' "$server_folder/my.cnf"; then
    memory=$(awk '$1 == "MemTotal:" { print int($2 / 1024) }' /proc/meminfo)
    set -- "$@" --innodb-buffer-pool-size="$((memory / 4 / $(objects servers)))M"
  fi
  exec setpriv --reuid mysql --regid mysql --init-groups -- /usr/sbin/mariadbd "$@"
}

await() {
  read_data_dir
  until [ -S "$server_socket" ] && mariadb-admin --no-defaults --socket="$server_socket" --skip-ssl ping >/dev/null 2>&1; do
    kill -0 "${MAINPID:-}" 2>/dev/null || exit 1
    sleep 0.1
  done
  if [ -e "$data/bricklayer-upgrade" ]; then
    as_mysql mariadb-upgrade --no-defaults --socket="$server_socket" --user=mysql --skip-ssl --force --silent
    rm -f -- "$data/bricklayer-upgrade"
  fi
  update
}

update() {
  exec 9>"$runtime/lock"
  flock 9
  found=$(differences)
  if [ -n "$found" ]; then printf '%s\n' "$found" | cut -f 2 | sql; fi
  load_certificate
}

load_certificate() {
  if has_current_certificate; then return; fi
  copy_certificate
  sql -e 'flush local ssl'
  mv -f -- "$runtime/new.pem" "$runtime/loaded.pem"
}

query() {
  found=$(differences)
  printf %s "$found" | cut -f 1 | sort -u
  has_current_certificate || echo certificate
}

# for_unsafe_tables EXPRESSION: prints it for each table of the users that loses commits in a crash.
for_unsafe_tables() {
  sql -e "select $1 from information_schema.tables
    where table_schema not in ('information_schema', 'mysql', 'performance_schema', 'sys')
      and engine in ('ARCHIVE', 'Aria', 'CSV', 'MEMORY', 'MyISAM') order by table_schema, table_name"
}

convert() {
  statements=$(for_unsafe_tables "concat('alter table ', $(quoted table_schema), '.', $(quoted table_name), ' engine = InnoDB;')")
  # In its strict mode, InnoDB rejects the row formats of other engines.
  printf '%s\n' 'set innodb_strict_mode = OFF;' "$statements" | sql --force
  [ -z "$(for_unsafe_tables 1)" ] || fail 'some tables could not be converted'
}

quoted() { echo "'\`', replace($1, '\`', '\`\`'), '\`'"; }

backups() { grep -lsxF "server=$service" /etc/bricklayer/backups/*/backup.settings | cut -d / -f 5; }

# maintain ROUND: has each backup archive the binary logs once a minute, and deletes those that all backups have.
maintain() {
  read_data_dir
  [ -S "$server_socket" ] || return 0
  logs=$(binlogs_in "$data")
  current=$(echo "$logs" | sed -n '$s/ .*//p')
  needed=$current
  for backup in $(backups); do
    if [ $(($1 % 6)) -eq 0 ]; then /usr/local/lib/bricklayer/backup "$backup" start-archiver || :; fi
    { read -r next _ <"$runtime/archived.$backup"; } 2>/dev/null || next=0
    needed=$((next < needed ? next : needed))
  done
  waiting=$(echo "$logs" | sed '$d' | awk -v first="$needed" '$1 >= first { sum += $2 } END { print int(sum / 1048576) }')
  if [ "$waiting" -gt "$(df -m --output=avail -- "$data" | tail -n 1)" ]; then
    echo 'warning: binary logs are not archived, because waiting for the repository would fill the volume'
    needed=$current
  fi
  if [ "${logs%% *}" -lt "$needed" ]; then sql -e "purge binary logs to '$(binlog_name "$needed")'"; fi
}

case $action in
  prepare | run | await | convert) "$action" ;;
  maintain)
    maintain "$3"
    # A timer renews the certificate.
    exec 9>"$runtime/lock"
    if flock -n 9; then load_certificate; fi
    ;;
  query) if systemctl is-active --quiet "$server_unit"; then query; fi ;;
  tables)
    if systemctl is-active --quiet "$server_unit"; then
      for_unsafe_tables "regexp_replace(concat(table_schema, '.', table_name, ' (', engine, ')'), '[[:cntrl:]]', '?')"
    fi
    ;;
  update)
    systemctl is-active --quiet "$server_unit" || { echo 'the server has stopped in the meantime' >&2 && exit 75; }
    update
    ;;
  *) fail "$action is not an action" ;;
esac
