# The common part of the program that runs a batch of commands on a node (see batch.rs). The program sets the variables
# below before this part, and calls one function for each command after it. All of it is one group `{ }`, which a shell
# runs only after it has read the last line.
#
# nonce    a random word that separates the parts of the reply; it must not occur in any output
# place    the random part of the directory name; not the nonce, because a failing script prints its own path
# count    the number of commands
# deadline how many seconds to wait for the commands; the reply is then sent without the rest
# lease    the owner of the lease that changes require

# shellcheck shell=sh
: "${nonce:?}" "${place:?}" "${count:?}" "${deadline:?}" "${lease?}"
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin${PATH:+:$PATH}
LC_ALL=C
export PATH LC_ALL

# answer INDEX WORDS: stores the result of a command. The byte tells the process at the end of the pipe that the
# command has ended.
answer() {
  printf '%s%s\n' "$nonce" "$*" >"$dir/$1.head"
  printf . >&3
}

# run INDEX SECONDS PROGRAM ARGUMENT...: runs a command with a time limit.
run() {
  index=$1 seconds=$2
  shift 2
  read -r from _ </proc/uptime
  timeout -k 5 "$seconds" "$@" >"$dir/$index.out" 2>"$dir/$index.err" 3>&- 8>&-
  status=$?
  # The `timeout` of RHEL 6 has no option `-k`. It has started nothing yet, so a second `timeout` replaces the option.
  if [ "$status" -eq 125 ] && read -r error <"$dir/$index.err" && [ "$error" = "timeout: invalid option -- 'k'" ]; then
    timeout "$seconds" timeout -s KILL "$((seconds + 5))" "$@" >"$dir/$index.out" 2>"$dir/$index.err" 3>&- 8>&-
    status=$?
  fi
  read -r to _ </proc/uptime
  # `timeout` returns 124 or 137 at the time limit, but the program itself can also end with these values. So compare
  # the elapsed time.
  case $status in
    124 | 137) if [ "$((${to%.*} - ${from%.*}))" -ge "$seconds" ]; then status=late; fi ;;
  esac
  answer "$index" "$status" "$from" "$to"
}

# read_file INDEX SECONDS cat FILE: like run, but without a process for the time limit, because half of all queries read a
# small file. The files are read one after the other. If one of them blocks, the reply is sent without it and the next.
read_file() {
  index=$1
  shift 2
  read -r now _ </proc/uptime
  "$@" >"$dir/$index.out" 2>"$dir/$index.err" 3>&-
  answer "$index" "$?" "$now" "$now"
}

# if_daemon_runs SOCKET UNIT OFF INDEX SECONDS PROGRAM ARGUMENT...: like run, for a program that connects to a daemon.
# If the daemon is stopped, the program would wait for it. So this prints OFF instead, and returns 1.
if_daemon_runs() {
  socket=$1 unit=$2 off=$3
  shift 3
  if [ -S "$socket" ] || ! command -v "$3" >/dev/null || systemctl --quiet is-active "$unit"; then
    run "$@"
    return
  fi
  read -r now _ </proc/uptime
  printf '%s\n' "$off" >"$dir/$1.out"
  : >"$dir/$1.err"
  answer "$1" 1 "$now" "$now"
}

# guarded ...: like run, but only if the lease is ours and has not expired, according to the uptime of this node. The
# step holds a shared lock until it ends, and the next owner of the lease waits for this lock. Processes that the step
# starts do not inherit the lock, because a daemon would keep it forever.
guarded() {
  if [ -d /run/bricklayer ]; then
    umask 077
    exec 8<>/run/bricklayer/step
    umask 022
    flock -s 8
  fi
  holder='' expiry=0
  if [ -r /run/bricklayer/lease ]; then IFS='	' read -r holder expiry </run/bricklayer/lease; fi
  case $expiry in '' | *[!0-9]*) expiry=0 ;; esac
  read -r now _ </proc/uptime
  if [ "$expiry" -le "${now%.*}" ]; then
    holder=nobody
  elif [ "$holder" = "$lease" ]; then
    step=$3
    if [ "$step" = sh ]; then step=${4##*/}; fi
    printf '%s\n' "$step" >/run/bricklayer/step
    run "$@"
    exec 8>&-
    return
  fi
  exec 8>&-
  : >"$dir/$1.out"
  : >"$dir/$1.err"
  answer "$1" leased "$holder"
}

# finish STATUS: sends the reply and removes the directory. STATUS is 124 if not all commands have ended in time.
finish() {
  unknown=lost
  if [ "$1" -eq 124 ]; then unknown=late; fi
  # If the connection is lost from here on, the directory must still be removed.
  trap '' PIPE
  cd -- "$dir" || exit
  printf %s "$nonce" >between
  set --
  index=0
  while [ "$index" -lt "$count" ]; do
    if [ ! -e "$index.head" ]; then printf '%s%s %s\n' "$nonce" "$index" "$unknown" >"$index.head"; fi
    set -- "$@" "$index.head" "$index.out" between "$index.err"
    index=$((index + 1))
  done
  # `head` instead of `cat` limits each output to 16 MiB and one byte. The extra byte shows that the output is too long.
  head -q -c 16777217 -- "$@" 2>/dev/null
  printf '%send\n' "$nonce"
  cd / || exit
  exec rm -rf -- "$dir"
}

# Use a directory in memory if possible: a node with a full disk must still answer, and secrets must not reach the disk.
umask 077
dir=/run/bricklayer.$place
trap 'cd /; rm -rf -- "$dir"; exit 143' HUP INT TERM
if ! mkdir -- "$dir" 2>/dev/null; then
  dir=${TMPDIR:-/tmp}/bricklayer.$place
  mkdir -- "$dir" || exit 1
fi
umask 022
# The current directory of a command must not keep a file system busy.
cd /
# A command that is still running after the reply would keep standard error open, and with it the ssh session.
exec 2>/dev/null
# This shows bricklayer that commands may have run.
printf '%sbegin\n' "$nonce"
