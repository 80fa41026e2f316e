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
      echo "${task##*/}" >"$readers/cgroup.threads" && within 2 freeze_reader "$task" && within 3 is_idle "$pid" || return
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

# A file that was opened while the client was alone is open on one brick only. With a count of 2, the first read fails,
# unless the client has looked up the file on both bricks before. So programs with open files wait for that, too.

# list_open_files FORMAT: prints each open file of the volume. It sends no request to the client.
list_open_files() {
  for pid in $clients; do
    mount_point=$(tr '\0' '\n' <"/proc/$pid/cmdline" | tail -n 1)
    find /proc/[0-9]*/fd -maxdepth 1 -lname "$mount_point/*" -printf "$1" 2>/dev/null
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

# If a brick fails now, the lookups hang until the daemon has lowered the count. So it does not wait for long.
look_up_open_files() {
  list_open_files '%l\0' | sort -zu | xargs -0 -r -n 64 -P 8 getfattr -n user.none -- >/dev/null 2>&1 &
  within 3 has_ended "$!"
}

has_ended() { ! kill -s 0 "$1" 2>/dev/null; }

continue_programs() {
  if [ ! -e "$volatile/stopped" ]; then return; fi
  signal_programs CONT
  rm -f -- "$volatile/stopped"
}
