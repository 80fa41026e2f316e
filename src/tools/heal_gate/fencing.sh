
# is_member NODE: whether the node is a member of the cluster. Returns 2 if this is unknown.
is_member() {
  members=$(timeout 10 crm_node -p 2>/dev/null)
  case " $members " in
    '  ') return 2 ;;
    *" $1 "*) ;;
    *) return 1 ;;
  esac
}

# milliseconds_now: sets now_ms, to the uptime in milliseconds.
milliseconds_now() {
  uptime_now
  now_ms=${now%.*}${now#*.}0
}

# membership_age: prints how many milliseconds ago the membership of the cluster changed. Corosync writes this file
# then.
membership_age() {
  changed=$(stat -c %.3Y /var/lib/corosync/ringid_* 2>/dev/null | sort -n | tail -n 1)
  if [ -n "$changed" ]; then echo "$(($(date +%s%3N) - ${changed%.*}${changed#*.}))"; fi
}

# lost_since NODE: sets since, to the uptime at which Pacemaker should have started to fence a lost node. This is one
# second after the membership changed. The notification can come later, because a busy Pacemaker runs one action at a
# time. If the time of the change is unknown, use the last round in which the node was a member.
lost_since() {
  milliseconds_now
  since=0
  { read -r since <"$state.seen-$1"; } 2>/dev/null
  case $since in '' | *[!0-9]*) since=0 ;; esac
  age=$(membership_age)
  if [ -n "$age" ] && [ "$((now_ms - age + 1000))" -gt "$since" ]; then since=$((now_ms - age + 1000)); fi
  if [ "$since" -gt "$now_ms" ]; then since=$now_ms; fi
}

# close_until_fenced NODE: closes the gate of this node if the lost node may be running the service, and so may still
# write. Stores the time of the loss and the value of the gate before.
close_until_fenced() {
  note=$state.lost-$1
  if [ "$quorum" -gt 0 ] || [ -z "$patience" ] || [ -f "$note" ]; then return; fi
  case "$siblings " in *" $1 "*) ;; *) return ;; esac
  if is_mounted || ! may_serve "$1"; then return; fi
  lost_since "$1"
  get_attribute "healgate-$volume" "$me"
  printf '%s %s\n' "$since" "${attribute:-0}" >"$note"
  gate 0
}

# fenced NODE: restores the gate if the node was fenced in time, and closes the connections to the node. Also deletes
# its permanent attribute. Otherwise a node that is back quickly could run the service before its own agent has started.
fenced() {
  reopen "$1"
  host_of "$1"
  timeout 10 ss -tK dst "$host" >/dev/null 2>&1
  # They have counted for the quorum. A mount before the next monitor could fail, and ban the service from this node.
  if [ "$quorum" -gt 0 ] && ! is_mounted && lacks_quorum; then gate 0; fi
  change_permanent "$1" -D
}

# read_loss NODE: sets since and was, to the values that close_until_fenced has stored. Fails if they are missing or
# damaged, and the gate then stays closed.
read_loss() {
  { read -r since was <"$state.lost-$1"; } 2>/dev/null || return
  case $since in '' | *[!0-9]*) return 1 ;; esac
  [ "$was" = 0 ] || [ "$was" = 1 ]
}

# reopen NODE: restores the gate's value from before the loss, if the node was fenced before it could write alone.
reopen() {
  if ! read_loss "$1"; then return; fi
  milliseconds_now
  if [ "$((now_ms - since))" -lt "$patience" ]; then
    rm -f -- "$state.lost-$1"
    gate "$was"
    # The replica also counts as up to date again, if it did before. A monitor may have stored something else meanwhile,
    # and the service can start before the next monitor.
    set_up_to_date "$was"
  fi
}

# is_off NODE: whether Pacemaker knows that a lost node is off. A node that is shutting down also has `expected="down"`,
# but can run the service until it is off.
is_off() {
  timeout 10 cibadmin -Q --xpath "//node_state[@uname='$1']" 2>/dev/null | grep -q ' expected="down"' && ! may_serve "$1"
}

# await_fencing NODE: waits while the gate is closed because a lost node is not fenced yet. There may be no
# notification: closing the gate makes Pacemaker calculate a new transition, and it drops the notifications of the
# previous one. The wait is short, because it delays notifications that do come, and with them a retry of fencing.
#
# Fencing that ends between two monitors is detected only by the next one, which must not come after the deadline. So
# the last wait ends at the deadline, and earlier ones end long enough before it.
await_fencing() {
  if ! read_loss "$1"; then return; fi
  milliseconds_now
  ends=$((since + ${patience:-0})) latest=$((now_ms + fencing * 1000))
  if [ "$ends" -gt "$latest" ]; then ends=$((ends - fencing * 1000)); fi
  if [ "$ends" -gt "$latest" ]; then ends=$latest; fi
  while [ "$now_ms" -lt "$ends" ] && ! is_off "$1" && ! is_member "$1"; do
    sleep 0.5
    milliseconds_now
  done
}

# follow_siblings: checks for lost siblings and does the same as the notifications. A busy Pacemaker sends these only
# after the lost node is fenced.
follow_siblings() {
  for sibling in $siblings; do
    seen=$state.seen-$sibling
    is_member "$sibling"
    case $? in
      0) milliseconds_now && echo "$now_ms" >"$seen" ;;
      1)
        if [ "$(cat -- "$seen" 2>/dev/null)" = off ]; then continue; fi
        close_until_fenced "$sibling"
        await_fencing "$sibling"
        if is_off "$sibling"; then
          reopen "$sibling"
          echo off >"$seen"
        fi
        ;;
    esac
  done
}

# is_in_doubt: whether a sibling that may have written alone has not reported since.
is_in_doubt() {
  doubt=false
  for sibling in $siblings; do
    note=$state.lost-$sibling
    if [ ! -f "$note" ]; then continue; fi
    read_report "$sibling" "$me"
    if [ "$reported" = - ]; then doubt=true; else rm -f -- "$note"; fi
  done
  $doubt
}
