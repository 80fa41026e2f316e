
# blame: reports to every sibling for how many entries this node blames it. Closes the gate of siblings that are stale,
# or that may soon be, because their bricks are silent. Sets blaming, to whether this node blames any sibling.
blame() {
  blaming=false
  for sibling in $siblings; do
    blames "$sibling"
    silent=false shut=false
    if $mounted && [ "$blamed" = 0 ]; then silence "$sibling"; fi
    case $blamed-$silent in
      0-false | --*) ;;
      0--) blamed=- ;;
      0-true) blamed=- shut=true ;;
      *) blaming=true shut=true ;;
    esac
    uptime_now
    set_attribute "healview-$volume-$sibling" "$me" "$blamed@$now" -p
    if $shut && ! may_serve "$sibling"; then set_attribute "healgate-$volume" "$sibling" 0 -d 1; fi
  done
}

# read_reports: evaluates the reports of the siblings. Sets open, to 1 if there is no blame, to 0 if there is, and to
# nothing if a report is missing.
read_reports() {
  open=1
  while read -r sibling node; do
    # With a single replica, there are no reports.
    if [ -z "$sibling" ]; then continue; fi
    uptime_now
    read_report "$sibling" "$node"
    case $reported in
      0) ;;
      -) if [ "$open" = 1 ]; then open=; fi ;;
      *) open=0 ;;
    esac
  done <<REPORTS
$reports
REPORTS
}

# set_up_to_date VALUE: stores whether the replica of this node is up to date, for the time when no sibling can report
# it.
set_up_to_date() {
  printf '%s\n' "$1" >"$state.right"
}

is_up_to_date() {
  right=0
  { read -r right <"$state.right"; } 2>/dev/null
  [ "$right" = 1 ]
}

# round_without_quorum: exchanges reports with the siblings, and sets the gate. Sets settled, to whether all siblings
# have reported.
round_without_quorum() {
  settled=true stays=false
  if ! $mounted; then follow_siblings; fi
  blame
  read_reports
  if [ -z "$open" ]; then settled=false; fi
  served=true
  if has_bricks && ! all_bricks_run; then served=false; fi
  if $mounted; then
    # A running service continues as long as an up-to-date replica can be reached, here or on a sibling. The gate closes
    # only after two rounds without one, because a brick may just be starting.
    if [ "$open" = 1 ]; then
      set_up_to_date 1
    elif [ "$open" = 0 ] && ! $blaming; then
      set_up_to_date 0
    fi
    if ! { $served && is_up_to_date; } && ! has_other_replica; then
      if [ -f "$state.lost" ]; then open=0; else open=1; fi
      : >"$state.lost"
    else
      # While a brick here is not served, the client writes only to the other replica.
      if ! $served; then set_up_to_date 0; fi
      rm -f -- "$state.lost"
      open=1
    fi
  elif ! $served || is_in_doubt; then
    open=0
  else
    get_attribute "healgate-$volume" "$me"
    was=$attribute
    # A sibling that closes this gate reports the reason first. It may have done both since the reports were read, so
    # read them again before opening the gate.
    if [ "$open" = 1 ] && [ "$was" != 1 ]; then read_reports; fi
    # If a report is missing, the gate stays as it is. Do not write an unchanged value again, because a sibling may be
    # closing the gate at this moment.
    open=${open:-$was}
    if [ "$open" = "$was" ] && [ -n "$was" ]; then stays=true; fi
  fi
  if ! $mounted; then set_up_to_date "${open:-0}"; fi
  $stays || gate "${open:-0}"
}

# round_with_quorum: sets the gate if clients have a quorum. Then no client can write to a single replica, so it is
# enough to check whether enough bricks can be reached. A node without bricks cannot check this before the volume is
# mounted there.
round_with_quorum() {
  settled=true open=1
  if ! $mounted && lacks_quorum; then open=0 settled=false; fi
  gate "$open"
}

run_round() {
  mounted=false
  if is_mounted; then mounted=true; fi
  update_permanent
  if [ "$quorum" -gt 0 ]; then round_with_quorum; else round_without_quorum; fi
}
