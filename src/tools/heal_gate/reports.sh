
# relevant_reports: prints which reports determine the gate of this node. `SIBLING NODE` is the report of SIBLING on
# NODE. On a node with bricks, these are the reports of its siblings on itself. A node without bricks uses the reports
# of all nodes.
relevant_reports() {
  for sibling in $siblings; do printf '%s %s\n' "$sibling" "$me"; done
  if [ -n "$siblings" ]; then return; fi
  for set in $sets; do
    find_nodes "$set"
    for one in $found; do
      for other in $found; do
        if [ "$one" != "$other" ]; then printf '%s %s\n' "$one" "$other"; fi
      done
    done
  done | sort -u
}

# set_attribute NAME NODE VALUE [OPTION...]: sets an attribute of NODE. If this fails, the next round tries again.
set_attribute() {
  name=$1 node=$2 value=$3
  shift 3
  timeout 10 attrd_updater -n "$name" -N "$node" -U "$value" "$@" >/dev/null 2>&1
}

# get_attribute NAME NODE: reads an attribute of NODE into `attribute`, which is empty if it is not set.
get_attribute() {
  attribute=''
  answer=$(timeout 10 attrd_updater -n "$1" -N "$2" -Q 2>/dev/null)
  case $answer in *' value="'*) answer=${answer##*' value="'} && attribute=${answer%%'"'*} ;; esac
}

# read_report SIBLING NODE: sets reported, to the number of entries for which the sibling blames the node, or to `-` if
# the sibling has not reported recently.
read_report() {
  reported=-
  notes=$state.$1.$2
  get_attribute "healview-$volume-$2" "$1"
  seen='' since=''
  if [ -f "$notes" ]; then read -r seen since <"$notes"; fi
  if [ -z "$attribute" ]; then
    rm -f -- "$notes"
    return
  fi
  if [ "$attribute" != "$seen" ]; then
    # The first report that this agent reads can be old.
    if [ -n "$seen" ]; then since=${now%.*}; else since=-; fi
    printf '%s %s\n' "$attribute" "$since" >"$notes.new" && mv -f -- "$notes.new" "$notes"
  fi
  case $since in
    '' | *[!0-9]*) ;;
    *) if [ "$((${now%.*} - since))" -le "$((3 * interval))" ]; then reported=${attribute%%@*}; fi ;;
  esac
}
