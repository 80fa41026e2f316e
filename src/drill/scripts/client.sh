# The part that all clients of a drill share. Each defines prepare, write, list, crash and remove, and calls main.
# shellcheck disable=SC2034 # the clients use the variables
set -eu
action=$1 mount=$2 address=$3
folder=/var/lib/bricklayer/drill
interval=0.05

has_service() {
  has_service_files -M "$mount" &&
    { [ "$address" = - ] || [ -n "$(ip -o address show to "$address")" ]; }
}

# Standard input has the unit. It is enabled, because a service can move back to a node right after its reboot.
start() {
  shift
  cp -- "$0" "$folder/client"
  printf '%s\0' run "$@" >"$folder/arguments"
  cat >/etc/systemd/system/bricklayer-drill.service
  systemctl enable --quiet --now bricklayer-drill.service
  sync --file-system /etc/ "$folder"
}

# Each attempt has a new series of numbers, so a write with an unknown result is never repeated.
keep_writing() {
  while :; do
    if has_service; then write "s$(date +%s%N)" 2>"$folder/error.new" || mv -f "$folder/error.new" "$folder/error"; fi
    sleep 0.1
  done
}

# The log is synced, because it has to outlast a power cut. That can leave half a line.
log_acknowledgements() {
  { echo && while read -r written; do date "+$written %s%3N"; done; } |
    dd of="$folder/log" bs=4096 oflag=append,dsync conv=notrunc status=none
}

is_wanted() { [ "$(date +%s)" -lt "$(cat "$folder/until")" ]; }

# When this ends, systemd stops the other processes of the unit.
run() {
  is_wanted || return 0
  keep_writing | log_acknowledgements &
  while is_wanted; do sleep 5; done
}

print_ranges() {
  all=$(list)
  printf '%s\n' "$all" | sort -k 1,1 -k 2,2n | awk -v OFS='\t' '
    !/^s[0-9]+ [0-9]+$/ || ($1 == series && $2 == last) { next }
    $1 != series || $2 != last + 1 { if (series) print series, first, last; series = $1; first = $2 }
    { last = $2 }
    END { if (series) print series, first, last }'
}

main() {
  case $action in
    start) start "$@" ;;
    run) run ;;
    *)
      has_service || { echo 'the service does not run on this node' >&2 && exit 75; }
      case $action in
        prepare) remove && prepare ;;
        list) print_ranges ;;
        crash) crash ;;
        remove) remove ;;
      esac
      ;;
  esac
}
