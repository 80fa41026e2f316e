# Passes the decisions of the daemon on to Pacemaker.
# shellcheck disable=SC2034,SC2154

# publish: the report is for the peer and for `bricklayer status`, and the gate is for Pacemaker's scheduler.
publish() {
  if [ -z "$started" ] || [ -z "$replica" ]; then return; fi
  report=$run,$noted_run,$epoch,$holder,$since,$brick,$step,$sealed,$unclean,$asks,$detached
  # The twelfth field is unused.
  report=$report,false,$doubts,$rejects,$behind,$indexed,$untouched
  open=0
  if $gate; then open=1; fi
  if [ "$report" != "$published_report" ]; then set_attribute "lockstep-$volume" "$report"; fi
  if [ "$open" != "$published_gate" ]; then set_attribute "healgate-$volume" "$open"; fi
  forget_failed_start
  keep_permanent_gate
}

# is_published: whether Pacemaker has the report and both gates, and no failed start is left to clear.
is_published() {
  [ -n "$started" ] && [ "$report $open $run.$client" = "$published_report $published_gate $permanent_for" ] &&
    ! { $has_failed_start && [ -e "$volatile/disturbed" ] && $gate; }
}

# Pacemaker loses the gate for a moment if its attribute daemon crashes, and would stop the service. So the node with
# the client also has a permanent attribute, which counts while the other one is missing.
keep_permanent_gate() {
  case $client in mounted | none) ;; *) return ;; esac
  if [ "$permanent_for" = "$run.$client" ]; then return; fi
  if [ "$client" = none ]; then
    change_permanent "$me" --delete
  else
    change_permanent "$peer_name" --delete && change_permanent "$me" --update 1
  fi && permanent_for=$run.$client
}

change_permanent() { timeout 5 crm_attribute --name "healgate-$volume" --lifetime forever --node "$@" >/dev/null 2>&1; }

# Pacemaker never tries a node again on which a start has failed. If the client has lacked a brick that it needed, that
# may have been the cause. So the daemon clears such a failure once the mount has stopped and could work again. If no
# other node can run the service, Pacemaker keeps the mount. The daemon then clears the failure once that mount works.
forget_failed_start() {
  if [ "$client" = none ]; then
    if $gate; then clean_up_start unmounted; fi
  elif ! $gate || lacks_needed_brick; then
    : >"$volatile/disturbed"
  elif [ "$client" = mounted ] && $has_failed_start; then
    clean_up_start monitored
  fi
}

# clean_up_start FILE: the resource agent writes its resource's name to this file. The cleanup covers the whole group.
clean_up_start() {
  [ -e "$volatile/disturbed" ] && { read -r resource <"$volatile/$1"; } 2>/dev/null &&
    timeout 10 crm_resource --cleanup --resource "$resource" --operation start --node "$me" >/dev/null &&
    rm -f -- "$volatile/disturbed"
}

lacks_needed_brick() {
  case $mode-$current in
    alone-me) [ "$link" != ok ] ;;
    alone-peer) [ "$peer_link" != ok ] ;;
    *) ! reaches_both ;;
  esac
}

# set_attribute NAME VALUE [OPTION]
set_attribute() { timeout 5 attrd_updater --name "$1" --update "$2" ${3:+"$3"} 2>/dev/null; }
