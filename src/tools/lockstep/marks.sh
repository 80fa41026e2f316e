# The marks on the bricks that give a resync its direction.
#
# GlusterFS heals a file from the brick that blames the other one in an extended attribute. Its value has three
# counters: for data, metadata and directory entries. The brick lists such files in an index, by their ids. A file that
# is being changed is dirty, which is a second attribute and a second index.
# shellcheck disable=SC2034,SC2154

# for_each_brick FUNCTION: calls it in each brick of this node, with `blame` set to the attribute for the other replica.
# Fails if any listing has failed, because an incomplete list would leave files unhealed.
for_each_brick() {
  rm -f -- "$volatile/failed"
  for pair in $bricks; do
    blame=trusted.afr.${pair%%=*}
    (cd -- "${pair#*=}" && "$1") || return
  done
  [ ! -e "$volatile/failed" ]
}

# checked COMMAND...: for commands in a pipeline, whose status the shell drops.
checked() { "$@" || : >"$volatile/failed"; }

# list_index INDEX: prints the handle of each entry: the path by which the brick finds a file from its id.
list_index() {
  checked find ".glusterfs/indices/$1" -ignore_readdir_race -name '????????-????-*' -printf '%f\n' |
    sed 's|^\(..\)\(..\)|.glusterfs/\1/\2/&|'
}

list_all() { checked find .glusterfs/[0-9a-f][0-9a-f] -ignore_readdir_race -mindepth 2 -maxdepth 2; }

# classify: prints KIND PATH for each handle on the standard input that still exists. The handle of a directory is a
# symbolic link. Any other handle is a hard link, also to a user's symbolic link, which must never be followed.
classify() {
  # shellcheck disable=SC2016 # the inner shell expands it
  xargs -r sh -c 'find "$@" -maxdepth 0 -type f -printf "file %p\n" \
    -o -type l -links 1 -lname "../../*" -printf "directory %p/.\n" -o -printf "other %p\n"' sh 2>"$volatile/errors"
  checked has_only_missing_files
}

has_only_missing_files() { ! grep -v 'No such file or directory$' "$volatile/errors" >&2; }

paths_of() { awk -v kind="$1" 'kind == "all" || $1 == kind { print $2 }'; }

# write_marks ATTRIBUTE VALUE: sets an attribute of the paths on the standard input.
write_marks() {
  xargs -r setfattr -h -n "$1" -v "0x$2" 2>"$volatile/unmarked"
  ! grep -v 'No such file or directory$' "$volatile/unmarked" >&2
}

# read_marks ATTRIBUTE: prints PATH DATA METADATA ENTRIES, with the counters, for the paths on the standard input.
read_marks() {
  xargs -r getfattr -h -e hex -n "$1" 2>/dev/null |
    awk '/^# file: / { path = $3 } sub(/.*=0x/, "") { print path, substr($0, 1, 8), substr($0, 9, 8), substr($0, 17) }'
}

# in_index INDEX COMMAND...: runs the command on the index entries for the paths on the standard input.
in_index() {
  index=$1
  shift
  sed "s|/\\.\$||; s|.*/|.glusterfs/indices/$index/|" | xargs -r "$@"
}

no_marks=000000000000000000000000
# So high that no change under way can take the counter to zero.
high=00010000

# blame_listed: blames the other replica for the classified handles on the standard input. The data counter of a
# directory makes the healer compare all of its entries.
blame_listed() {
  cat >"$volatile/listed" &&
    paths_of file <"$volatile/listed" | write_marks "$blame" "$high${high}00000000" &&
    paths_of other <"$volatile/listed" | write_marks "$blame" "00000000${high}00000000" &&
    paths_of directory <"$volatile/listed" | write_marks "$blame" "$high$high$high" &&
    paths_of all <"$volatile/listed" | in_index xattrop touch
}

# GlusterFS syncs neither its marks, nor new names, nor appended data. After a power cut of either node, any file can
# differ without a mark.
blame_all() { list_all | classify | blame_listed; }

# A file is only dirty, and not blamed, until a second after its last write. It stays so if the client fails meanwhile.
blame_dirty() { list_index dirty | classify | blame_listed; }

clear_blame() {
  restore_files && list_index xattrop | classify | paths_of all | write_marks "$blame" "$no_marks" &&
    find .glusterfs/indices/xattrop -name '????????-????-*' -delete
}

# clear_dirty: only while no client changes the brick, because its counters would go below zero. The entries of the
# index stay, because the brick remembers that it has made them.
clear_dirty() { list_index dirty | classify | paths_of all | write_marks trusted.afr.dirty "$no_marks"; }

select_dirty() { read_marks trusted.afr.dirty | awk '$2 $3 $4 ~ /[1-9a-f]/ { print $1 }'; }

# If a directory is dirty on either brick, the healer ignores the blame and merges both, which brings back deleted
# files. list_dirty_directories prints those that are dirty for longer than a change takes.
list_dirty_directories() {
  dirty=$(list_index dirty | classify | paths_of directory | select_dirty)
  for _ in 1 2 3 4 5; do
    if [ -z "$dirty" ]; then return; fi
    sleep 0.1
    dirty=$(echo "$dirty" | select_dirty)
  done
  echo "$dirty"
}

sync_brick() { sync -f .; }

# list_leftovers: prints the files that are still dirty half a minute after their last change.
list_leftovers() {
  list_index dirty | classify | paths_of all | select_dirty |
    while read -r path; do find "$path" -maxdepth 0 -cmin +0.5 2>/dev/null; done
}

# The healer works through its index in no particular order. Before the client can use both bricks again, only names
# and owners have to be healed. So a file waits in a folder beside the index once its metadata is healed. Until then, a
# copy that the healer has created belongs to root, and the service could not open it.
defer_files() {
  mkdir -p .glusterfs/indices/deferred &&
    list_index deferred | read_marks "$blame" | awk '$3 != "00000000" { print $1 }' | move_entries deferred xattrop &&
    list_index xattrop | classify | paths_of file | read_marks "$blame" |
    awk '$2 != "00000000" && $3 == "00000000" { print $1 }' | move_entries xattrop deferred
}

restore_files() { mkdir -p .glusterfs/indices/deferred && list_index deferred | move_entries deferred xattrop; }

# move_entries FROM TO: moves the entries for the paths on the standard input between two indices.
move_entries() {
  cat >"$volatile/moved" && in_index "$2" touch <"$volatile/moved" && in_index "$1" rm -f <"$volatile/moved"
}

# list_work: prints a line for each entry of the index, and `much` for each directory that must be compared as a whole.
list_work() {
  list_index xattrop >"$volatile/work" && head -n "$little_work" "$volatile/work" &&
    head -n "$little_work" "$volatile/work" | classify | paths_of directory | read_marks "$blame" |
    awk '$2 != "00000000" { print "much" }'
}
