# Gathers the facts that Pacemaker has: its current run on this node, and the state and the report of the peer.
# shellcheck disable=SC2034,SC2154

# read_start_time PID: sets ticks, which is empty if there is no such process.
read_start_time() {
  ticks=''
  { read -r _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ ticks _ <"/proc/${1:-0}/stat"; } 2>/dev/null
}

has_started_at() { read_start_time "$1" && [ "$ticks" = "$2" ]; }

# read_run: whatever this node knows about its peer ends with its Pacemaker, because the peer may then go on alone.
read_run() {
  if [ -z "$started" ] || ! has_started_at "$pacemaker" "$started"; then
    pacemaker=$(systemctl show --property=MainPID --value pacemaker.service)
    read_start_time "$pacemaker"
    started=$ticks
  fi
  this_run=${replica#*@}.${boot%%-*}.$started
  case $rewound-$run in "false-$this_run" | "false-$this_run".*) return ;; esac
  run=$this_run.${generation:-x} rewound=false trusted=false noted_run=- step=start
  save_state
}

# query_cib: prints the peer's state and report, and the report and gate of this node, as Pacemaker has them. Then it
# prints whether a start has failed on this node, and the DC.
query_cib() {
  timeout 5 cibadmin --query 2>/dev/null |
    awk -v me="$me" -v peer="$peer_name" -v volume="$volume" '
    function get(name) {
      return match($0, " " name "=\"[^\"]*") ? substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3) : ""
    }
    function or_dash(text) { return text == "" ? "-" : text }
    /<cib / { dc_id = get("dc-uuid") }
    /<node_state / { node = get("uname") }
    /<node_state / && get("id") == dc_id { dc = node }
    /<node_state / && node == peer {
      runs = get("crmd") !~ /^(offline|0)?$/
      if (runs && get("join") == "member") state = get("expected") == "member" ? "member" : "leaving"
      else if (!runs && get("expected") == "down") state = "off"
    }
    /<nvpair / { attribute[node, get("name")] = get("value") }
    /<nvpair / && node == me && get("name") ~ /^fail-count-.*#start_0$/ { has_failed_start = 1 }
    END {
      print (state == "" ? "unknown" : state), or_dash(attribute[peer, "lockstep-" volume]),
        or_dash(attribute[me, "lockstep-" volume]), or_dash(attribute[me, "healgate-" volume]),
        (has_failed_start ? "true" : "false"), or_dash(dc)
    }'
}

read_peer() {
  peer=unknown peer_report=- published_report=- published_gate=- has_failed_start=false dc=-
  if [ -n "$started" ]; then
    read -r peer peer_report published_report published_gate has_failed_start dc <<CIB
$(query_cib)
CIB
  fi
  check_witness
  case $peer-$peer_report in
    member--) peer=unknown ;;
    "leaving-$noted_run",*) peer=member ;;
    leaving-*) peer=unknown ;;
  esac
  if [ "$peer" != member ]; then peer_report=-,-,0,none,0,down,start,false,false,false,false; fi
  IFS=, read -r peer_run peer_echo peer_epoch peer_holder peer_since peer_brick peer_step peer_sealed peer_unclean \
    peer_asks peer_detached _ _ peer_rejects peer_behind peer_indexed peer_untouched _ <<REPORT
$peer_report
REPORT
  peer_replica=$peer_name@${peer_run%%.*} peer_indexed=${peer_indexed:-false}
  peer_untouched=${peer_untouched:-false}
  greeted=false heard=false restored=false peer_restored=false rejects=-
  if [ "$peer_run" = "$noted_run" ]; then greeted=true; fi
  if [ "$peer_echo" = "$run" ]; then heard=true; fi
  if [ "$peer_rejects" = "$run" ]; then restored=true; fi
  if is_peer_restored; then peer_restored=true rejects=$peer_run; fi
  interpret "$peer_holder" && peer_current=$meaning
  interpret "$holder" && current=$meaning
}

# interpret HOLDER: sets meaning, to the value of `current` for the holder of a record.
interpret() {
  case $1 in
    both | none) meaning=$1 ;;
    "$replica") meaning=me ;;
    "$peer_replica") meaning=peer ;;
    "$peer_name"@*) if [ "$peer" = member ]; then meaning=lost; else meaning=peer; fi ;;
    *) meaning=lost ;;
  esac
}
