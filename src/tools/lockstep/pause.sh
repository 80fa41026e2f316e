# Pauses the service's client while it goes from one brick back to two. Programs wait, and see no error.
# shellcheck disable=SC2034,SC2154

# pause_clients: freezes the thread that reads requests from the kernel. The other threads finish the requests that the
# client has already read.
pause_clients() {
  stop_programs
  readers=$cgroups/$group/readers
  mkdir -p -- "$readers" && echo threaded >"$readers/cgroup.type" || return
  for pid in $clients; do
    task=$(grep -lx glfs_fuseproc /proc/"$pid"/task/*/comm) && task=${task%/comm} &&
      echo "${task##*/}" >"$readers/cgroup.threads" && within 2 freeze_reader "$task" &&
      within 3 is_idle "$pid" || return
  done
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

# A file that was opened while the client was alone is open on one brick only. The first request makes the client open
# it on the other one, but can fail with a count of 2. So programs with open files wait until the daemon has sent it.

# list_open_files FORMAT: prints each open file of the volume. It sends no request to the client.
list_open_files() {
  for pid in $clients; do
    directory=$(tr '\0' '\n' <"/proc/$pid/cmdline" | tail -n 1)
    find /proc/[0-9]*/fd -maxdepth 1 -lname "$directory/*" -printf "$1" 2>/dev/null
  done
}

stop_programs() {
  list_open_files '%h\n' | cut -d / -f 3 | sort -u >>"$volatile/stopped"
  signal_programs STOP
  within 1 have_programs_stopped
}

signal_programs() {
  while read -r program; do kill -s "$1" "$program" 2>/dev/null; done <"$volatile/stopped"
}

have_programs_stopped() {
  ! sed 's|.*|/proc/&/status|' "$volatile/stopped" | xargs -r grep -sh '^State:' | grep -qv '[TZ] ('
}

# reopen_files: borrows each descriptor (pidfd_open and pidfd_getfd), and looks for data far beyond the end of the file.
# That reaches the client, changes nothing, and gives ENXIO once the file works. If a brick fails now, it hangs until
# the daemon has lowered the count.
reopen_files() {
  # shellcheck disable=SC2016 # this is Perl
  list_open_files '%p\n' | xargs -r -n 200 -P 8 perl -MPOSIX -e '
    my @files = map {
      my ($pid, $fd) = m{(\d+)/fd/(\d+)};
      my $file = syscall(438, syscall(434, $pid + 0, 0), $fd + 0, 0);
      warn "cannot reopen $_: $!\n" if $file < 0;
      $file < 0 ? () : $file;
    } @ARGV;
    for (1 .. 20) {
      @files = grep { POSIX::lseek($_, 2**62, 3); $! != ENXIO } @files;
      select(undef, undef, undef, 0.1);
      last unless @files;
    }' &
  within 5 has_ended "$!"
}

has_ended() { ! kill -s 0 "$1" 2>/dev/null; }

continue_programs() {
  if [ ! -e "$volatile/stopped" ]; then return; fi
  signal_programs CONT
  rm -f -- "$volatile/stopped"
}
