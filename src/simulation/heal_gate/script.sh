# shellcheck shell=sh disable=SC2034,SC2154
# Prints the decisions of the heal gate's agent for a test. This runs after the text of the agent, and replaces the
# functions that observe and change the cluster, but not the rules. Each line of the standard input is an event with the
# state of the cluster. Each line of the output is the agent's decision.

state=$FOLDER/healgate-$volume
: >"$state"

uptime_now() { now=$clock_s.00; }
count_pending_heals() { [ "$index" != unreadable ] && count=$index; }
is_served() { $brick_runs; }
is_mounted() { $is_mounted_here; }
is_member() { $sibling_is_member; }
may_serve() { $sibling_may_serve; }
is_off() { $sibling_is_off && ! $sibling_may_serve; }
change_permanent() { :; }
membership_age() { :; }
await_fencing() { :; }
watch_heal() { :; }

answering() {
  if [ "$connection" = answers ]; then answers=1; else answers=0; fi
}

get_attribute() {
  attribute=
  if [ "$2" != "$me" ] && ! $sibling_is_member; then return; fi
  case $1@$2 in
    "healgate-$volume@$me") attribute=$my_gate ;;
    "healgate-$volume@$SIBLING") attribute=$sibling_gate ;;
    "healview-$volume-$me@$SIBLING") attribute=$sibling_view ;;
  esac
  if [ "$attribute" = none ]; then attribute=; fi
}

set_attribute() {
  case $1@$2 in
    "healview-$volume-$SIBLING@$me") my_view=${3%@*} ;;
    "healgate-$volume@$me") my_gate=$3 ;;
    "healgate-$volume@$SIBLING") if $sibling_is_member; then sibling_gate=$3; fi ;;
  esac
}

# The agent still runs `ss` with a time limit, to close connections after fencing.
timeout() { :; }

# Most of the files do not exist. Starting `rm` for each of them would take longer than the rest of the test.
rm() {
  if [ -e "$3" ]; then command rm "$@"; fi
}

# The agent renames only files of one line. Nothing reads the source afterwards.
mv() {
  read -r line <"$3" && printf '%s\n' "$line" >"$4"
}

# The agent reads only files of one line with `cat`.
cat() {
  read -r line <"$2" && printf '%s\n' "$line"
}

my_view=none
OCF_RESKEY_CRM_meta_interval=5000
OCF_RESKEY_CRM_meta_notify_operation=stop
OCF_RESKEY_CRM_meta_notify_key_operation=stonith
OCF_RESKEY_CRM_meta_notify_stop_uname=$SIBLING
while read -r event clock_s is_mounted_here index brick_runs connection \
  sibling_is_member sibling_may_serve sibling_is_off sibling_view my_gate sibling_gate; do
  case $event in
    monitor) monitor ;;
    *) OCF_RESKEY_CRM_meta_notify_type=$event && notify ;;
  esac
  notes=-
  if is_up_to_date; then notes=right; fi
  for note in serves lost "lost-$SIBLING"; do
    if [ -e "$state.$note" ]; then notes="$notes $note"; else notes="$notes -"; fi
  done
  echo "gate $my_gate, sibling's gate $sibling_gate, view $my_view, notes $notes"
done
