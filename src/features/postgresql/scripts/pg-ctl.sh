#!/bin/sh
# bricklayer: pg_ctl for a database on a GlusterFS volume. It is installed on the nodes, and ocf:heartbeat:pgsql calls
# it.
#
# After a crash, PostgreSQL syncs all its files before it recovers. It opens and syncs about a thousand files one after
# another through the mount. This delays a failover by some seconds, or by ten seconds if the lost node comes back
# meanwhile. In addition, GlusterFS treats a sync as a change, so every file is listed as stale on the missing replica
# and must be healed when that is back. So this script syncs the files in a faster way, and turns off the sync in
# PostgreSQL.
#
# If all replicas that are online are on this node, syncing the file systems of their bricks is enough. Arbiter bricks
# do not count, because they have no file contents. A replica that comes back later is healed, and self-heal syncs what
# it writes. If a replica on another node is online, or if this is unknown, each file is synced through the mount, but
# several in parallel. If anything fails, PostgreSQL syncs the files itself.
#
# The setting that turns off the sync applies until the server stops. So the server must not recover by itself when one
# of its processes crashes. It stops instead, and Pacemaker starts it again with this script.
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

# is_here HOST: whether the host is this node.
is_here() {
  for address in $(getent ahosts "$1" | awk '{ print $1 }' | sort -u); do
    case $address in 127.* | ::1) return ;; esac
    if [ -n "$(ip -o address show to "$address")" ]; then return; fi
  done
  return 1
}

# all_is_in_one_place: whether all files of the database are in its directory, without links to other places.
all_is_in_one_place() {
  for link in "$data"/pg_tblspc/* "$data"/pg_wal; do
    if [ -L "$link" ]; then return 1; fi
  done
}

# is_arbiter CLIENT: whether the brick of this client is an arbiter. The arbiter is the last brick of its replica set.
is_arbiter() {
  for count in "$mount"/.meta/graphs/active/*/options/arbiter-count; do
    if [ "$(cat "$count")" != 1 ]; then continue; fi
    for last in "${count%/options/*}"/subvolumes/*; do :; done
    last=$(readlink "$last") && [ "${last##*/}" = "${1##*/}" ] && return
  done
  return 1
}

# is_settled: whether the mount has only one volume graph. After a configuration change, it can use an old and a new one
# at the same time.
is_settled() {
  set -- "$mount"/.meta/graphs/*
  [ "$#" -le 2 ]
}

# sync_copies: syncs the file systems of all replicas that are online. Fails if one of them is on another node, or if
# there is none.
sync_copies() {
  mount=$(findmnt -n -o TARGET -t fuse.glusterfs -T "$data") && [ -n "$mount" ] && is_settled || return
  any=false
  for client in "$mount"/.meta/graphs/active/*/type; do
    client=${client%/type}
    kind=$(cat "$client/type") || return
    if [ "$kind" != protocol/client ]; then continue; fi
    told=$(cat "$client/private") || return
    case $told in *'connected = 1'*) ;; *) continue ;; esac
    if is_arbiter "$client"; then continue; fi
    host=$(cat "$client/options/remote-host") && is_here "$host" || return
    brick=$(cat "$client/options/remote-subvolume") && sync -f -- "$brick" || return
    any=true
  done
  $any
}

# syncs_files: whether `sync` can sync single files. Other versions sync only the local disks, which does not reach the
# bricks: GNU coreutils before 8.24, which also lacks -f, and uutils for many years.
syncs_files() {
  case $(sync --version) in *'GNU coreutils'*) sync -f -- "$data" ;; *) return 1 ;; esac
}

# sync_each: syncs every file through the mount, on all replicas that are online. If `find` fails, it adds a path that
# does not exist, so that `sync` fails too. The limit of two minutes leaves enough of the five minutes that the resource
# agent has for a start by default.
sync_each() {
  syncs_files || return
  { find -H "$data" \( -type f -o -type d \) -print0 || printf '%s\0' "$data/unlisted/."; } |
    timeout 120 xargs -0 -n 64 -P 8 sync --
}

# was_shut_down: whether the server was shut down cleanly. Then it does not sync its files.
was_shut_down() {
  told=$("${real%pg_ctl}pg_controldata" -D "$data" 2>/dev/null) || return
  case $(printf '%s\n' "$told" | sed -n 's/^Database cluster state: *//p') in 'shut down'*) ;; *) return 1 ;; esac
}

# makes_durable: syncs all files. Fails if the server must do it, or if it is not necessary.
makes_durable() {
  all_is_in_one_place && ! was_shut_down && { sync_copies || sync_each; } 2>/dev/null
}

# Only a volume in lockstep has the socket of glusterd as its source.
is_in_lockstep() {
  case $(findmnt -n -c -o SOURCE -T "$data" 2>/dev/null) in *.unix) ;; *) return 1 ;; esac
}

# checkpoint: writes the changed pages while clients can still work, which leaves little for the shutdown.
checkpoint() {
  # The agent needs two minutes of the stop's timeout for itself.
  if [ "${OCF_RESKEY_CRM_meta_timeout:-0}" -lt 180000 ]; then return; fi
  # The second checkpoint writes what has changed during the first.
  PGCONNECT_TIMEOUT=2 timeout 60 "${real%pg_ctl}psql" -Xqw -c CHECKPOINT -c CHECKPOINT template1
}

# The agent checks only once a second whether the server has exited. A volume without lockstep needs that second to
# clear its dirty marks before it is unmounted, and cannot afford the delay of a checkpoint.
case $* in
  *' stop -m fast')
    is_in_lockstep || exec "$real" "$@"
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
tail -c "+$((logged + 1))" -- "$log" | grep -aE '(FATAL|PANIC):  ' | grep -av 'the database system is' |
  sed -n '1s/^.*\(FATAL\|PANIC\):  //p' | tee -- "$log.error" >&2
exit 1
