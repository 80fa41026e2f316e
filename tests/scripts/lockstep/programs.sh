# shellcheck shell=sh disable=SC2154
# The stand-ins for the programs of a lockstep node, selected by the name of the calling file. Each appends its effect
# to the file `effects`. The effect in line FAIL_AT fails, and the daemon is killed instead of the one in line KILL_AT.
# Empty files in the node's folder, such as `busy`, select other faults.

cd "$NODE" || exit
volatile=run/bricklayer/lockstep-vol
group=sys/fs/cgroup/bricklayer-lockstep-vol
program=${0##*/}

# note_write FILE: no program runs when the shell writes a file, so the next stand-in records that.
note_write() {
  text='' seen=''
  { read -r text <"$1"; read -r seen <"$1.seen"; } 2>/dev/null
  if [ "$text" != "$seen" ]; then echo "$text" >"$1.seen" && echo "${1##*/} = $text" >>effects; fi
}

note_writes() {
  note_write "$group/readers/cgroup.freeze"
  if [ -n "${DAEMON-}" ]; then note_write "$volatile/granted"; fi
}

# effect TEXT: a retry gets no line of its own, so it fails too.
effect() {
  note_writes
  count=0 last=''
  while read -r line; do count=$((count + 1)) last=$line; done <effects
  if [ "$1" != "$last" ]; then echo "$1" >>effects && count=$((count + 1)); fi
  if [ "$count" = "${KILL_AT-}" ]; then kill -s KILL "$DAEMON"; fi
  case $count in "${FAIL_AT-}" | "${KILL_AT-}") exit 1 ;; esac
}

print_state_changes() {
  awk 'BEGIN { split("run trusted noted_run step sealed_epoch mode reach unclean blamed_run paused_at cool_until " \
      "quorum_count reads_from", name) }
    NR == 1 { split($0, old) }
    NR == 2 { for (i = 1; i <= NF; i++) if ($i != old[i]) printf " %s=%s", name[i], $i }
  ' "$volatile/state" "$volatile/state.new" 2>/dev/null
}

print_firewall() {
  awk '/chain output/ { output = 1 }
    output && /^ip daddr [^ ]* accept/ { accepted = accepted " " $3 }
    output && /socket cgroupv2 level 1 "\/bricklayer-lockstep-vol"/ { verdict = $10 }
    END { print verdict ? verdict "s all but" accepted : "accepts all" }'
}

reload_client() {
  volfile=var/lib/glusterd/vols/vol/trusted-vol.unix-fuse.vol
  effect "client loads$(awk '$2 ~ /^(quorum-count|read-subvolume)$/ { printf " %s=%s", $2, $3 }' "$volfile")"
  [ -e keeps-count ] || awk '$2 == "quorum-count" { print $2 "=" $3 }' "$volfile" >client-count
}

print_dump() {
  cat client-count
  echo 'child_up[0]=1'
  if [ -e one-brick ]; then echo 'child_up[1]=0'; else echo 'child_up[1]=1'; fi
  printf '%s\n' op=LK translator=vol-replicate-0 complete=0
  if [ -e busy ]; then printf '%s\n' op=WRITE translator=vol-replicate-0 complete=0; fi
  echo DUMP-END-TIME
}

# send_signal SIGNAL PID: a process is a folder in `proc`.
send_signal() {
  { read -r name <"proc/$2/comm"; } 2>/dev/null || exit
  case $1-$name in
    0-*) ;;
    HUP-glusterfs) reload_client ;;
    USR1-glusterfs) effect 'client reports' && print_dump >"var/run/gluster/glusterdump.$2.dump.1" ;;
    USR1-lockstep) effect 'daemon permits' && cat "$volatile/request" >"$volatile/granted" ;;
    KILL-glusterfs) effect 'KILL glusterfs' && : >"$group/cgroup.procs" ;;
    KILL-*) effect "KILL $name" && command -p rm -r "proc/$2" ;;
    STOP-*) effect "STOP $name" && echo 'State: T (stopped)' >"proc/$2/status" ;;
    CONT-*) effect "CONT $name" && echo 'State: S (sleeping)' >"proc/$2/status" ;;
    *) effect "$1 $name" ;;
  esac
}

# The agent joins the control group by writing 0.
mount_volume() {
  grep -qx 0 "$group/cgroup.procs" || effect 'client is outside the control group'
  echo "$CLIENT" >"$group/cgroup.procs"
  effect "mount ${OCF_RESKEY_device#"$NODE"} ${OCF_RESKEY_options-}"
  exit "${MOUNT_STATUS:-0}"
}

case "$program $*" in
  'dd '*)
    # The dot keeps the line's end.
    sector=$(cat && echo .)
    case $* in *fdatasync*) verb='write and sync' ;; *) verb='write' ;; esac
    effect "$verb ${1##*/}: ${sector%%  *}"
    [ ! -e read-only ] && printf %s "${sector%.}" | command -p dd "$@"
    ;;
  'mv '*/state)
    note_writes
    changes=$(print_state_changes)
    if [ -n "$changes" ]; then effect "save$changes"; fi
    command -p mv "$@"
    ;;
  'mv '*) effect "replace ${4##*/}" && command -p mv "$@" ;;
  'rm '*/checkpoint) effect 'remove checkpoint' && command -p rm "$@" ;;
  'rm '*/locks) effect 'remove locks' ;;
  'rm '*/record) effect 'remove record' && command -p rm "$@" ;;
  'rm '*) command -p rm "$@" ;;
  'sync '*)
    shift
    effect "sync$(for path; do echo " ${path##*/}"; done | sort | tr -d '\n')"
    ;;
  'stat -f '*) echo 5000 10000 ;;
  'stat -c %i.%W '*) [ -d "$4" ] && echo 7.7 ;;
  'stat -c %Z '*) echo 900 ;;
  'stat '*) command -p stat "$@" ;;
  'date +%s') echo 900 ;;
  'kill -s '*) send_signal "$2" "$3" ;;
  'nft -f -') rules=$(print_firewall) && effect "firewall $rules" && echo "$rules" >firewall ;;
  'ss -Htlnp') printf 'LISTEN 0 9 *:%s *:* users:(("glusterfsd",pid=%s,fd=9))\n' 49152 "$BRICK" 49153 "${BRICK}0" ;;
  "ss -Htn -K state all ( cgroup ./$group ) and dst "*) effect "close client's connections to ${5##* }" ;;
  'ss -HtK dst '*) effect "close connections to $3 with $4" ;;
  'python3 '*' bricklayer_node.resync.tasks '*) shift 8 && effect "work $*" ;;
  'python3 '*' bricklayer_node.resync.programs list '*) echo "$SERVICE" ;;
  'python3 '*' bricklayer_node.resync.programs reopen '*) effect 'reopen files' ;;
  'crm_attribute --name '*) [ ! -e no-cib ] && { cat "$2" || echo unset; } ;;
  'attrd_updater --name healgate-vol --query') echo 'name="healgate-vol" host="a" value="0"' ;;
  'getfattr '*)
    read -r checks <dirty-checks && echo "$((checks - 1))" >dirty-checks
    effect "dirty mark is $((checks > 0))" && echo "trusted.afr.dirty=0x0000000$((checks > 0))0000000000000000"
    ;;
  'Filesystem start') mount_volume ;;
  'Filesystem stop') effect 'Filesystem stop' && : >proc/mounts ;;
  'umount -l '*) effect 'unmount lazily' && : >proc/mounts ;;
  'systemd-notify '*) ;;
  'timeout --foreground '*) shift 4 && exec "$@" ;;
  'timeout '*) shift && exec "$@" ;;
  *) effect "$program $*" ;;
esac
