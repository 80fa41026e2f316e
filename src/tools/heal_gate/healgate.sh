# bricklayer: the resource agent ocf:bricklayer:healgate. It is installed on the nodes, and works while bricklayer is
# not running.
#
# The agent keeps services away from stale replicas of a GlusterFS volume. On each node, it sets the node attribute
# `healgate-VOLUME`, the gate: 1 (open) if the node may serve the volume, and 0 (closed) if not. Constraints make
# Pacemaker respect it.
#
# A node cannot recognise that its own replica is stale, because the list of changes that it is missing is on the other
# bricks, which "blame" it. So each agent reads the lists of its own bricks, and reports to its siblings, the nodes with
# other replicas of the same data, for how many entries it blames them. A gate opens only while every sibling reports 0.
# If a sibling does not report, the gate stays as it is.
#
# The report on a sibling is the private node attribute `healview-VOLUME-SIBLING`, with the value `COUNT@BEAT`. BEAT
# changes in every round. So the reports of an agent that has stopped can be recognised without synchronised clocks.
# COUNT is `-` if it is unknown.
#
# If a brick stops answering the client on the node that runs the service, this client will soon write without that
# brick. The gate of the brick's node is closed before that.
#
# The agent does not stop a running service without need. On the node that has the volume mounted for the service, the
# gate stays open as long as an up-to-date replica can be reached. The replica of this node counts as up to date if it
# was when the volume was mounted. This is also true in a split-brain, when a sibling comes back and both blame each
# other: the service continues with the replica here.
#
# If the agent stops, the gate stays as it is. A reboot deletes the attribute, because the replica of a node that comes
# back can be stale. But Pacemaker also loses the attribute if its attribute daemon crashes. So the node that runs the
# service has a second, permanent attribute with the same name, which counts while the first one is missing. The next
# node that runs the service deletes it.
#
# A gate stays closed until the heal ends. So the agent also restarts a heal that makes no progress.
#
# OCF_RESKEY_volume  the volume
# OCF_RESKEY_sets    its replica sets, separated by spaces; the bricks of a set, as NODE:PATH, separated by commas
# OCF_RESKEY_hosts   NODE=HOST, separated by spaces: the host name or address of each node's bricks
# OCF_RESKEY_mounts  RESOURCE=PATH, separated by spaces: the Pacemaker resources that mount the volume
# OCF_RESKEY_patience  how many milliseconds fencing may take before a lost node can have written to its replica alone;
#                    empty if this does not apply
# OCF_RESKEY_quorum  how many bricks of a set a client must reach; 0 if clients have no quorum

set -u
LC_ALL=C
export LC_ALL

SUCCESS=0 ERROR=1 UNIMPLEMENTED=3 CONFIGURED=6 STOPPED=7
interval=5 # seconds between two monitors, as in the metadata
quiet=2    # seconds until a brick counts as silent; with the interval, less than the shortest ping-timeout, 10 s
burst=12   # how many half seconds a start checks before it leaves the rest to the monitor
fencing=8  # seconds that a monitor waits for a lost node to be fenced; must be well above the interval

volume=${OCF_RESKEY_volume-} sets=${OCF_RESKEY_sets-} hosts=${OCF_RESKEY_hosts-} mounts=${OCF_RESKEY_mounts-}
quorum=${OCF_RESKEY_quorum:-0} patience=${OCF_RESKEY_patience-} starting=false
state=/run/bricklayer/healgate-$volume

metadata() {
  cat <<'XML'
<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="healgate" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">Sets the node attribute healgate-VOLUME to 1 if this node may serve a GlusterFS volume, and to 0 if its replica may be stale. Run it as a clone.</longdesc>
  <shortdesc lang="en">Keeps services away from stale replicas</shortdesc>
  <parameters>
    <parameter name="volume" unique="1" required="1">
      <longdesc lang="en">The volume.</longdesc>
      <shortdesc lang="en">volume</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="sets" required="1">
      <longdesc lang="en">The replica sets, separated by spaces. The bricks of a set are NODE:PATH, separated by commas.</longdesc>
      <shortdesc lang="en">replica sets</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="hosts" required="1">
      <longdesc lang="en">NODE=HOST, separated by spaces: the host name or address of each node's bricks.</longdesc>
      <shortdesc lang="en">storage addresses</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="mounts">
      <longdesc lang="en">RESOURCE=PATH, separated by spaces: the Pacemaker resources that mount the volume.</longdesc>
      <shortdesc lang="en">mounts of the cluster</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="quorum">
      <longdesc lang="en">How many bricks of a set a client must reach; 0 if clients have no quorum.</longdesc>
      <shortdesc lang="en">client quorum</shortdesc>
      <content type="integer" default="0"/>
    </parameter>
    <parameter name="patience">
      <longdesc lang="en">How many milliseconds fencing a lost node may take. After that, the node may have written to its replica alone, so no service starts on another replica until it is back.</longdesc>
      <shortdesc lang="en">how long fencing may take</shortdesc>
      <content type="integer"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="30s"/>
    <action name="stop" timeout="20s"/>
    <action name="monitor" timeout="30s" interval="5s" depth="0"/>
    <action name="notify" timeout="60s"/>
    <action name="validate-all" timeout="20s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
XML
}

uptime_now() {
  read -r now _ </proc/uptime
}

# host_of NODE: sets host, in the format for ss.
host_of() {
  host=$1
  for pair in $hosts; do
    if [ "${pair%%=*}" = "$1" ]; then host=${pair#*=}; fi
  done
  case $host in *:*) host="[$host]" ;; esac
}

# own_brick SET: sets own, to the path of this node's brick in the set. Fails if it has none.
own_brick() {
  own=,$1
  case $own in *",$me:"*) ;; *) return 1 ;; esac
  own=${own#*",$me:"}
  own=${own%%,*}
}

# blames SIBLING: sets blamed, to the number of entries that this node's bricks list as stale on the sibling, or to `-`
# if a list cannot be read.
blames() {
  blamed=0
  for set in $sets; do
    own_brick "$set" || continue
    case ,$set in *",$1:"*) ;; *) continue ;; esac
    if ! count_pending_heals "$own"; then
      blamed=-
      return
    fi
    blamed=$((blamed + count))
  done
}

# has_bricks: whether this node has a brick of the volume.
has_bricks() {
  for set in $sets; do
    case ,$set in *",$me:"*) return ;; esac
  done
  return 1
}

# all_bricks_run: whether all bricks of this node can be read and are running, and there is at least one.
all_bricks_run() {
  any=false
  for set in $sets; do
    own_brick "$set" || continue
    any=true
    count_pending_heals "$own" && is_served "$volume" "$own" || return 1
  done
  $any
}

# find_nodes SET: sets found, to the nodes of the set, separated by spaces.
find_nodes() {
  found='' bricks=$1,
  while [ -n "$bricks" ]; do
    found="$found ${bricks%%:*}" bricks=${bricks#*,}
  done
}

# find_siblings: sets siblings, to the nodes that share a replica set with this one, separated by spaces.
find_siblings() {
  siblings=
  for set in $sets; do
    case ,$set in *",$me:"*) ;; *) continue ;; esac
    find_nodes "$set"
    for node in $found; do
      case "$siblings $me " in *" $node "*) ;; *) siblings="$siblings $node" ;; esac
    done
  done
}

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

# may_serve NODE: whether the volume is mounted on the node, or may be. This asks Pacemaker, because the agent on the
# node may be stopped.
may_serve() {
  for pair in $mounts; do
    place=$(timeout 10 crm_resource --resource "${pair%%=*}" --locate 2>/dev/null) || return 0
    case "$place " in *" $1 "*) return 0 ;; esac
  done
  return 1
}

# is_mounted: whether the volume is mounted on this node.
is_mounted() {
  for pair in $mounts; do
    grep -q " ${pair#*=} fuse.glusterfs " /proc/mounts && return
  done
  return 1
}

# connections NODE: prints the connections from this node to the bricks of NODE, with two lines for each. Fails if they
# cannot be read.
connections() {
  host_of "$1"
  timeout 10 ss -Htinp state established dst "$host" 'dport >= 49152' 2>/dev/null
}

# is_client PID: whether the process is a client that has the volume mounted for a service. The arguments are not enough
# to check, because any user can start a process with the same ones.
is_client() {
  read -r name <"/proc/$1/comm" && [ "$name" = glusterfs ] && [ "$(stat -c %u "/proc/$1")" = 0 ] || return
  for pair in $mounts; do
    grep -qzxF -e "${pair#*=}" "/proc/$1/cmdline" 2>/dev/null && return
  done
  return 1
}

# answering NODE: sets answers, to the number of bricks of NODE to which the client on this node has a connection that
# is not silent. On a silent connection, data is retransmitted repeatedly, and nothing has come back for some seconds.
# The client waits for such a brick until the ping-timeout. Fails if the connections cannot be read.
answering() {
  lines=$(connections "$1") || return
  pids=$(printf '%s\n' "$lines" | awk -v most="$((quiet * 1000))" '
    /^[^[:space:]]/ { pid = match($0, /pid=[0-9]+/) ? substr($0, RSTART + 4, RLENGTH - 4) : "" }
    /^[[:space:]]/ {
      again = since = open = 0
      for (i = 1; i <= NF; i++) {
        split($i, pair, ":")
        if (pair[1] == "backoff") again = pair[2]
        if (pair[1] == "lastack") since = pair[2]
        if (pair[1] == "unacked") open = pair[2]
      }
      if (pid != "" && !(open > 0 && again > 1 && since >= most)) print pid
    }')
  answers=0
  for pid in $pids; do
    if is_client "$pid"; then answers=$((answers + 1)); fi
  done
}

# written_without NODE: sets count, to the number of bricks of NODE that share a replica set with a running brick of
# this node. If they are silent, the client on this node will write without them.
written_without() {
  count=0
  for set in $sets; do
    own_brick "$set" || continue
    is_served "$volume" "$own" || continue
    find_nodes "$set"
    for node in $found; do
      if [ "$node" = "$1" ]; then count=$((count + 1)); fi
    done
  done
}

# silence NODE: sets silent, to whether there are silent bricks on NODE that the client on this node will write without,
# or to `-` if this is unknown.
silence() {
  silent=false
  if ! answering "$1"; then
    silent=-
    return
  fi
  written_without "$1"
  if [ "$answers" -lt "$count" ]; then silent=true; fi
}

# reaches NODE: whether a client on this node is connected to a brick of NODE.
reaches() {
  if [ "$1" = "$me" ]; then
    all_bricks_run
  else
    lines=$(connections "$1") && [ -n "$lines" ]
  fi
}

# has_other_replica: whether an up-to-date replica of a sibling can be reached, or may be.
has_other_replica() {
  for sibling in $siblings; do
    blames "$sibling"
    case $blamed in 0 | -) ;; *) continue ;; esac
    if ! answering "$sibling" || [ "$answers" -gt 0 ]; then return 0; fi
  done
  [ -z "$siblings" ]
}

# has_quorum: whether a client on this node reaches enough bricks of every replica set.
has_quorum() {
  for set in $sets; do
    reached=0
    find_nodes "$set"
    for node in $found; do
      if reaches "$node"; then reached=$((reached + 1)); fi
    done
    if [ "$reached" -lt "$quorum" ]; then return 1; fi
  done
}

# change_permanent NODE OPTION...: changes the permanent attribute of NODE.
change_permanent() {
  node=$1
  shift
  timeout 10 crm_attribute -N "$node" -n "healgate-$volume" -l forever "$@" >/dev/null 2>&1
}

# update_permanent: sets the permanent attribute on this node, and deletes it on the siblings, while the volume is
# mounted here.
update_permanent() {
  if $mounted && [ ! -f "$state.serves" ]; then
    for sibling in $siblings; do change_permanent "$sibling" -D || return; done
    change_permanent "$me" -v 1 && : >"$state.serves"
  elif ! $mounted && { $starting || [ -f "$state.serves" ]; }; then
    change_permanent "$me" -D && rm -f -- "$state.serves"
  fi
}

# gate VALUE: opens (1) or closes (0) the gate of this node.
gate() {
  set_attribute "healgate-$volume" "$me" "$1" -d 1
}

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
  if ! $mounted && [ -n "$siblings" ] && ! has_quorum; then open=0 settled=false; fi
  gate "$open"
}

run_round() {
  mounted=false
  if is_mounted; then mounted=true; fi
  update_permanent
  if [ "$quorum" -gt 0 ]; then round_with_quorum; else round_without_quorum; fi
}

# resume_stalled_heal: restarts the heal if the number of stale entries stays the same although all siblings can be
# reached. The pause between two tries doubles, from 2 rounds to 128, which is about ten minutes.
resume_stalled_heal() {
  stale=0 before='' rounds=0
  { read -r before rounds <"$state.stalled"; } 2>/dev/null
  rm -f -- "$state.stalled"
  for set in $sets; do
    if own_brick "$set" && count_pending_heals "$own"; then stale=$((stale + count)); fi
  done
  if [ "$stale" -eq 0 ]; then return; fi
  for sibling in $siblings; do reaches "$sibling" || return; done
  if [ "$stale" = "$before" ]; then rounds=$((rounds + 1)); else rounds=0; fi
  if [ "$rounds" -eq 256 ]; then rounds=128; fi
  echo "$stale $rounds" >"$state.stalled"
  case $rounds in 2 | 4 | 8 | 16 | 32 | 64 | 128) resume_heal "$volume" ;; esac
}

# watch_heal: runs resume_stalled_heal in the background, unless it is still running. A monitor must not wait for a
# disk or for glusterd.
watch_heal() {
  (
    umask 077
    exec </dev/null >/dev/null 2>&1 9>"$state.stalled-lock"
    flock -n 9 && resume_stalled_heal
  ) &
}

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
