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
# it writes. If a replica on another node is online, or if this is unknown, the files that may have changed are synced
# through the mount, several in parallel. If anything fails, PostgreSQL syncs the files itself.
#
# The setting that turns off the sync applies until the server stops. So the server must not recover by itself when one
# of its processes crashes. It stops instead, and Pacemaker starts it again with this script.
# shellcheck disable=SC2154 # pg-ctl.sh follows, and sets data and real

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

# print_control NAME: prints a value of the control file.
print_control() { printf '%s\n' "$control" | sed -n "s/^$1: *//p"; }

# has_synced_checkpoint: whether the last checkpoint was made in these very files, and all WAL since is on its timeline.
has_synced_checkpoint() {
  for file in backup_label recovery.signal standby.signal; do [ ! -e "$data/$file" ] || return; done
  [ "$(print_control 'Minimum recovery ending location')" = 0/0 ] && [ "$(print_control 'Backup start location')" = 0/0 ]
}

# print_wal: the error comes last. In one stream, it could appear in the middle of a record.
print_wal() {
  first=$(print_control "Latest checkpoint's REDO WAL file") start=$(print_control "Latest checkpoint's REDO location")
  for last in pg_wal/"${first%????????????????}"????????????????; do :; done
  { error=$(timeout 30 "${real%pg_ctl}pg_waldump" --start="$start" "pg_wal/$first" "$last" 2>&1 >&3) && error=end; } 3>&1
  printf '%s\n' "$error"
}

# print_logged: prints the files of tables and indexes that the WAL names after the last checkpoint. DATABASE/RELATION
# stands for all files of a relation, and DATABASE/RELATION.SEGMENT for one. A segment needs its predecessor to be
# complete. Fails unless pg_waldump has read that checkpoint, and has stopped where the recovery will.
print_logged() {
  print_wal |
    awk -v blocks="$blocks" '
      function note(name) { if (!seen[name]++) print name }
      /desc: CHECKPOINT_/ { has_checkpoint = 1 }
      /^rmgr: Storage/ && match($0, / base\/[0-9]+\/[0-9]+/) { note(substr($0, RSTART + 6, RLENGTH - 6)) }
      {
        for (rest = $0; match(rest, /: rel [0-9\/]+ (fork [a-z]+ )?blk [0-9]+/); rest = substr(rest, RSTART + RLENGTH)) {
          last = split(substr(rest, RSTART, RLENGTH), word, "[ /]")
          segment = int(word[last] / blocks)
          note(word[4] "/" word[5] "." segment)
          note(word[4] "/" word[5] "." (segment ? segment - 1 : 0))
        }
      }
      END { exit !(has_checkpoint && $0 ~ /^end$|^pg_waldump: .*error in WAL record at/) }'
}

# print_unsynced: prints the paths to sync, with a NUL after each. A checkpoint has synced all tables and indexes, and a
# later change that matters reaches the WAL first. Their maps change without being named there, and empty pages can
# have completed a segment.
print_unsynced() {
  blocks=$(print_control 'Blocks per segment of large relation')
  if ! has_synced_checkpoint || ! logged=$(print_logged); then
    find . \( -type f -o -type d \) -print0
    return
  fi
  relation='\./base/[0-9]+/[0-9]+(_fsm|_vm)?(\.[0-9]+)?'
  { files=$(find . -regextype egrep -regex "$relation" -printf '%P\n' -o -type f,d -fprint0 /dev/fd/3); } 3>&1 || return
  files=$({ print_small && printf '%s\n' "$files"; } | add_sizes) || return
  files=$(printf '%s\n' "$logged" "$files" | select_changed) && printf %s "$files" | tr '\n' '\0'
}

# print_small: prints the path and the size of the small files on this node's bricks. An empty one may await its heal.
print_small() {
  for options in "$mount"/.meta/graphs/active/*/options; do
    host=$(cat "$options/remote-host") && is_here "$host" &&
      find "$(cat "$options/remote-subvolume")${data#"$mount"}/base" -type f -size +0 -size -1024k -printf 'base/%P %s\n'
  done || :
}

# add_sizes: reads the output of print_small, and then paths. While a brick is down, each size from the mount costs a
# round trip.
add_sizes() {
  {
    unknown=$(awk 'NF == 2 { size[$1] = $2 } NF == 1 { if ($1 in size) print $1, size[$1] | "cat >&3"; else print }')
  } 3>&1 && echo "$unknown" | xargs -r stat -c '%n %s'
}

# select_changed: reads the output of print_logged, and then the path and the size of each file.
select_changed() {
  awk -v blocks="$blocks" -v block_size="$(print_control 'Database block size')" '
    { split($1, part, "[/._]") }
    part[1] != "base" { logged[$0]; is_changed[part[1] "/" part[2]]; next }
    { relation = part[2] "/" part[3] }
    (relation in logged) || (/_/ ? (relation in is_changed) : ((relation "." (part[4] + 0)) in logged)) { print $1 }
    $2 >= blocks * block_size { successor[$1] = "base/" relation "." (part[4] + 1) }
    $2 > 1024 * block_size { is_in_use[$1] }
    END { for (file in successor) if (!(successor[file] in is_in_use)) print file }'
}

# sync_each: syncs files through the mount, on all replicas that are online. If their list is incomplete, it adds a path
# that does not exist, so that `sync` fails too. The limit of two minutes leaves enough of the five minutes that the
# resource agent has for a start by default.
sync_each() (
  syncs_files && cd -- "$data" || exit
  { print_unsynced || printf '%s\0' unlisted/.; } | timeout 120 xargs -0 -n 64 -P 8 sync --
)

# is_in_image: in that file system, the `syncfs` of the server reaches the bricks.
is_in_image() { case $(findmnt -n -c -o SOURCE -T "$data") in /dev/bricklayer/* | */bricklayer-files.*) ;; *) return 1 ;; esac; }

# was_shut_down: whether the server was shut down cleanly. Then it does not sync its files.
was_shut_down() {
  case $(print_control 'Database cluster state') in 'shut down'*) ;; *) return 1 ;; esac
}

# makes_durable: syncs all files. Fails if the server must do it, or if it is not necessary.
makes_durable() {
  control=$("${real%pg_ctl}pg_controldata" -D "$data" 2>/dev/null) || control=
  all_is_in_one_place && ! was_shut_down && { is_in_image || sync_copies || sync_each; } 2>/dev/null
}
