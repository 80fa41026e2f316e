# Runs slow work in the background, so that the daemon goes on reacting to faults. Only one job runs at a time.
# shellcheck disable=SC2034,SC2154

# hold_runtime: an upgrade does not remove a version of the Python package that is in use. Without the package, the
# daemon can still serve the mount.
hold_runtime() { command exec 7<"$runtime" && flock --shared --nonblock 7; } 2>/dev/null

# exec_worker MODULE ARGUMENT...: replaces the calling subshell.
exec_worker() {
  module=$1
  shift
  export PYTHONPATH="$runtime" && cd -- "$volatile" && exec python3 -B -S -X utf8 -m "bricklayer_node.resync.$module" "$@"
}

exec_tasks() { export BRICK_PIDS="$brick_pids" && exec_worker tasks "$volfile" "$own_host" "$@"; }

has_ended() { ! kill -s 0 "$1" 2>/dev/null; }

# work TASK...: fails until the tasks have succeeded. The rules choose the calling action again meanwhile.
work() {
  if [ "$job_purpose" != "$(print_purpose) $*" ]; then
    cancel_job || return
    job_purpose="$(print_purpose) $*"
    exec_tasks "$@" &
    job=$!
    # On a small volume, this is quicker than another round.
    read_clock
    repeat_until "$((now_ms + 300 * slowness))" - has_ended "$job"
  fi
  has_ended "$job" || return
  set -- "$job"
  job='' job_purpose=''
  forget_progress
  wait "$1"
}

forget_progress() { [ ! -e "$volatile/progress" ] || rm -f -- "$volatile/progress"; }

print_purpose() { echo "$action $epoch $run $noted_run"; }

# drop_stale_job: the result of a job counts only for the action that has started it. A job outlasts rounds without an
# action, so that a late answer of Pacemaker wastes no work.
drop_stale_job() {
  if [ -z "$job" ] || [ "${job_purpose%% *}" = "$action" ]; then return; fi
  if [ "$action" != wait ] || [ "$brick" = down ] || has_ended "$job"; then cancel_job; fi
}

# cancel_job: fails while the job is in its last system call, which can wait for a disk.
cancel_job() {
  job_purpose=''
  if [ -n "$job" ]; then end_process "$job" && job='' && forget_progress; fi
}

end_process() {
  kill -s KILL "$1" 2>/dev/null && sleep 0.02
  has_ended "$1" || return
  wait "$1" || :
} 2>/dev/null
