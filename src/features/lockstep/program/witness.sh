# Decides whether a peer that Pacemaker shows as down is really off.
#
# Pacemaker shows a node as down after it has fenced it, or has seen it shut down. But a DC also does so,
# without fencing, for a lost node that has never joined under it (`join_make_offer` in Pacemaker's controller). That
# happens to each part of a cluster that a partition has cut off from the old DC.
#
#   witness   the DC under which the peer was last a member: a node, `*` (every member knew it) or `-` (none)
#   seen_at   when the peer was last a member, or else when the controller started, in ms since the boot
# shellcheck disable=SC2034,SC2154

# check_witness: sets doubts, and changes peer from off to unknown if there are any.
check_witness() {
  doubts=false known_witness=$witness
  read_controller
  case $peer in
    member | leaving)
      seen_at=$now_ms witness=$dc
      if ! $was_member; then old_fencing=$(print_last_fencing); fi
      if [ "$dc" = "$peer_name" ]; then witness='*'; fi
      ;;
    off) if is_witnessed || was_fenced; then witness='*'; else peer=unknown doubts=true; fi ;;
  esac
  case $peer in member | leaving) was_member=true ;; *) was_member=false ;; esac
  if [ "$witness" != "$known_witness" ]; then save_state; fi
}

# read_controller: Pacemaker restarts a controller that has crashed, and the new one has forgotten all members.
read_controller() {
  if has_started_at "$controller" "$controller_started"; then return; fi
  controller=$(pidof -s pacemaker-controld)
  read_start_time "$controller"
  if [ "${ticks:--}" != "$controller_started" ]; then
    controller_started=${ticks:--} witness=- seen_at=$((${ticks:-0} * 10))
  fi
}

# A node that has joined a running cluster relies on its DC. The CIB can still name the previous one.
is_witnessed() {
  if [ "$witness" = '*' ]; then return; fi
  dc=$(timeout 5 crmadmin --dc_lookup 2>/dev/null | sed -n 's/^Designated Controller is: \([^ ]*\)$/\1/p')
  case $witness in -) [ "${dc:-$me}" != "$me" ] ;; *) [ "$dc" = "$witness" ] ;; esac
}

print_last_fencing() {
  TZ=UTC timeout 5 stonith_admin --last "$peer_name" 2>/dev/null | sed -n 's/.* last fenced at: //p'
}

# The history also has fencings from before the peer's last boot. A boot takes longer than the seconds that rounding and
# a late CIB can hide. One that was known when the peer joined stays old, even if the clock is set back.
was_fenced() {
  fenced_at=$(print_last_fencing)
  read_clock
  [ -n "$fenced_at" ] && [ "$fenced_at" != "$old_fencing" ] &&
    [ "$(($(date +%s) - $(date -u -d "$fenced_at" +%s)))" -le "$(((now_ms - seen_at) / 1000 + 2))" ]
}
