# Starts and stops the server with the real pg_ctl. This part follows crash-sync.sh.
set -u
LC_ALL=C
export LC_ALL
# The supervisor protects the postmaster from the OOM killer. With this variable, its children give that up.
export PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj

data='' log='' action=''
for word; do
  # The action is the last argument. Until the loop ends, this variable has the previous argument.
  if [ "$action" = -D ]; then data=$word; fi
  if [ "$action" = -l ]; then log=$word; fi
  action=$word
done

version=
{ read -r version <"$data/PG_VERSION"; } 2>/dev/null
real=/usr/lib/postgresql/$version/bin/pg_ctl
if [ ! -x "$real" ]; then real=pg_ctl; fi

# has_own_agent: whether the mount is a volume in lockstep, whose source is the socket of glusterd, or an image.
has_own_agent() {
  case $(findmnt -n -c -o SOURCE -T "$data" 2>/dev/null) in *.unix | /dev/bricklayer/* | */bricklayer-files.*) ;; *) return 1 ;; esac
}

# checkpoint: writes the changed pages while clients can still work, which leaves little for the shutdown.
checkpoint() {
  # The agent needs two minutes of the stop's timeout for itself.
  if [ "${OCF_RESKEY_CRM_meta_timeout:-0}" -lt 180000 ]; then return; fi
  # The second checkpoint writes what has changed during the first.
  PGCONNECT_TIMEOUT=2 timeout 60 "${real%pg_ctl}psql" -Xqw -c CHECKPOINT -c CHECKPOINT template1
}

# The agent checks only once a second whether the server has exited. With the agent `Filesystem`, a volume needs that
# second to clear its dirty marks, and cannot afford the delay of a checkpoint.
case $* in
  *' stop -m fast')
    has_own_agent || exec "$real" "$@"
    checkpoint 2>/dev/null
    { read -r server <"$data/postmaster.pid"; } 2>/dev/null
    "$real" "$@" || exit
    timeout 2 tail --pid="${server-}" --sleep-interval=0.01 --follow /dev/null
    exit 0
    ;;
esac

# With another sort order, indexes silently miss rows. This also covers a node that was upgraded without bricklayer.
if [ "$action" = start ] && { read -r sorted <"$data/bricklayer-libc"; } 2>/dev/null &&
  libc=$(getconf GNU_LIBC_VERSION) && [ "$libc" != "$sorted" ]; then
  echo "this node sorts text with $libc, and the database with $sorted" | tee -- ${log:+"$log.error"} >&2
  exit 1
fi

case $version in
  '' | *[!0-9]*) ;;
  *)
    # PostgreSQL has this setting since version 14.
    if [ "$action" = start ] && [ "$version" -ge 14 ] && makes_durable; then
      set -- -o '-c recovery_init_sync_method=syncfs -c restart_after_crash=off' "$@"
    fi
    ;;
esac
if [ "$action" != start ] || [ -z "$log" ]; then exec "$real" "$@"; fi

# The agent does not notice that the server has exited, and would wait until its timeout. Pacemaker limits this wait.
rm -f -- "$log.error"
logged=$(stat -c %s -- "$log" 2>/dev/null) || logged=0
if "$real" "$@" -w -t 86400; then exit 0; fi
tail -c "+$((logged + 1))" -- "$log" | grep -aE '(FATAL|PANIC):  |LOG:  could not bind.* in use' |
  grep -av 'the database system is' | sed -n '1s/^.*\(FATAL\|PANIC\|LOG\):  //p' | tee -- "$log.error" >&2
exit 1
