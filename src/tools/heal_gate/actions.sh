
validate() {
  wrong=
  case $volume in '' | *[!A-Za-z0-9_-]*) wrong='volume is not a valid name' ;; esac
  if [ -z "$sets" ] || [ -z "$hosts" ]; then wrong='sets and hosts are required'; fi
  case $quorum in '' | *[!0-9]*) wrong='quorum is not a number' ;; esac
  case $patience in *[!0-9]*) wrong='patience is not a number' ;; esac
  [ -z "$wrong" ] && return
  echo "$wrong" >&2
  return "$CONFIGURED"
}

start() {
  validate || return
  mkdir -p -- "${state%/*}" && : >"$state" || return "$ERROR"
  starting=true
  # On its first start, the agent trusts the current value of the gate.
  if [ ! -f "$state.right" ]; then
    get_attribute "healgate-$volume" "$me"
    set_up_to_date "$attribute"
  fi
  while run_round && ! $settled && [ "$burst" -gt 0 ]; do
    burst=$((burst - 1)) starting=false
    sleep 0.5
  done
  return "$SUCCESS"
}

monitor() {
  if [ ! -f "$state" ]; then return "$STOPPED"; fi
  if [ "${OCF_RESKEY_CRM_meta_interval:-0}" != 0 ]; then
    run_round || :
    watch_heal
  elif [ -f "$state.serves" ] && ! is_mounted; then
    # This is a probe, which checks only whether the agent is running. The volume was unmounted while Pacemaker was
    # stopped, so no monitor has noticed it. Delete the permanent attribute, because it must not count for the next
    # start.
    change_permanent "$me" -D && rm -f -- "$state.serves"
  fi
  return "$SUCCESS"
}

# The gate stays as it is, because a service must not stop when the agent is stopped or updated.
stop() {
  rm -f -- "$state"
  return "$SUCCESS"
}

# notify: Pacemaker calls this before and after it stops instances of the agent on other nodes. This includes the
# instance on a lost node, which it stops by fencing the node.
notify() {
  if [ ! -f "$state" ]; then return "$SUCCESS"; fi
  moment=${OCF_RESKEY_CRM_meta_notify_type-} change=${OCF_RESKEY_CRM_meta_notify_operation-}
  for node in ${OCF_RESKEY_CRM_meta_notify_stop_uname-}; do
    case $moment-$change-${OCF_RESKEY_CRM_meta_notify_key_operation-} in
      pre-stop-*) is_member "$node" || close_until_fenced "$node" ;;
      post-stop-stonith) fenced "$node" ;;
    esac
  done
  return "$SUCCESS"
}

me=${OCF_RESKEY_CRM_meta_on_node:-$(crm_node -n 2>/dev/null || uname -n)}
find_siblings
reports=$(relevant_reports)
case ${1-} in
  start) start ;;
  stop) stop ;;
  monitor) monitor ;;
  notify) notify ;;
  validate-all) validate ;;
  meta-data) metadata ;;
  *)
    echo 'usage: healgate start|stop|monitor|notify|validate-all|meta-data' >&2
    exit "$UNIMPLEMENTED"
    ;;
esac
