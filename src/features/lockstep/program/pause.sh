# Pauses the service's client while it goes from one brick back to two. Programs wait, and see no error.
# shellcheck disable=SC2034,SC2154

# pause_clients: freezes the thread that reads requests from the kernel. The other threads finish the requests that the
# client has already read.
pause_clients() {
  stop_programs
  freeze_readers || return
  for pid in $clients; do within 3 is_idle "$pid" || return; done
}

freeze_readers() {
  readers=$cgroups/$group/readers
  mkdir -p -- "$readers" && echo threaded >"$readers/cgroup.type" || return
  for pid in $clients; do
    task=$(grep -lx glfs_fuseproc /proc/"$pid"/task/*/comm) && task=${task%/comm} &&
      echo "${task##*/}" >"$readers/cgroup.threads" && within 2 freeze_reader "$task" || return
  done
}

# brake_clients: lets a healer catch up. The service runs only during the daemon's rounds.
brake_clients() {
  trap 'thaw_readers; exit' TERM
  freeze_readers && sleep 0.9
  thaw_readers
  trap - TERM
}

# freeze_reader TASK: fails unless the thread was waiting for a request. At any other point, it may hold a lock.
freeze_reader() {
  echo 1 >"$readers/cgroup.freeze" && within 1 grep -qx 'frozen 1' "$readers/cgroup.events" &&
    read -r _ descriptor _ <"$1/syscall" && [ "$(readlink "$1/fd/$((descriptor))")" = /dev/fuse ] && return
  thaw_readers
  return 1
}

thaw_readers() {
  [ ! -d "$cgroups/$group/readers" ] || echo 0 >"$cgroups/$group/readers/cgroup.freeze"
}

unpause_clients() { thaw_readers && continue_programs; }

# end_stranded_client: if the node with the only current replica leaves during a pause, the client can neither resume
# nor go on alone. Its programs cannot stop while they wait, and Pacemaker admits no node until they have stopped.
end_stranded_client() {
  [ "$client-$mode-$current" = mounted-paused-peer ] && [ "$peer" != member ] && $overdue || return 0
  echo "end the client: the node with the current replica has left during a pause"
  for pid in $clients; do kill -s KILL "$pid"; done
  unpause_clients
}

# end_stranded_requests: the firewall hides the loss of this node's brick until the client is alone. If the peer is lost
# before that, the service must be able to stop, for the same reason.
end_stranded_requests() {
  if [ "$client-$mode-$current" = mounted-together-peer ] && [ "$link" != ok ] && [ "$peer_link" != ok ]; then
    close_connections "$own_addresses"
  fi
}

# stop_programs: those with open files wait until `reopen_files` has run.
stop_programs() {
  (exec_worker programs list "$mount_point") >>"$volatile/stopped"
  signal_programs STOP
  within 1 have_programs_stopped
}

signal_programs() {
  while read -r program; do kill -s "$1" "$program" 2>/dev/null; done <"$volatile/stopped"
}

have_programs_stopped() {
  ! sed 's|.*|/proc/&/status|' "$volatile/stopped" | xargs -r grep -sh '^State:' | grep -qv '[TZ] ('
}

# reopen_files: if a brick fails now, the worker hangs until the daemon has lowered the count.
reopen_files() {
  exec_worker programs reopen "$mount_point" &
  within 5 has_ended "$!"
}

continue_programs() {
  if [ ! -e "$volatile/stopped" ]; then return; fi
  signal_programs CONT
  rm -f -- "$volatile/stopped"
}
