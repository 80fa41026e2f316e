# The resync: the marks that give it its direction, and the process that copies.
#
# GlusterFS heals a file from the brick that blames the other one. Without blame, it guesses, and can choose the
# outdated replica. So its own self-heal daemon is off, and this healer runs only after the marks agree with the record.
# shellcheck disable=SC2034,SC2154

# for_each_brick FUNCTION: calls it in each brick of this node, with the attribute that blames the other replica.
for_each_brick() {
  for pair in $bricks; do
    (cd -- "${pair#*=}" && "$1" "trusted.afr.${pair%%=*}") || return
  done
}

# list_index INDEX: prints the paths below `.glusterfs` by which the brick knows the entries of an index.
list_index() {
  find ".glusterfs/indices/$1" -mindepth 1 -maxdepth 1 -name '????????-????-*' -printf '%f\n' |
    sed 's|^\(..\)\(..\)|.glusterfs/\1/\2/&|'
}

# select_paths TEST...: prints those paths of the standard input that exist and pass the tests of `find`.
select_paths() {
  # shellcheck disable=SC2016 # the inner shell expands it
  TESTS=$* xargs -r sh -c 'find "$@" -maxdepth 0 $TESTS 2>/dev/null; :' sh
}

# write_marks ATTRIBUTE FOR_FILES FOR_DIRECTORIES: sets an attribute of the paths on the standard input. The three
# counters in a value are for data, metadata and entries. A path below `.glusterfs` is a link if it is a directory's.
write_marks() {
  while read -r path; do
    value=$2
    if [ -L "$path" ]; then value=$3; elif [ ! -e "$path" ]; then continue; fi
    printf '# file: %s\n%s=0x%s\n\n' "$path" "$1" "$value"
  done | setfattr --restore=-
}

# blame_paths ATTRIBUTE METADATA: blames the other replica for the paths on the standard input. The data counter of a
# directory makes the healer compare all of its entries. The counters are high, so that no change under way can take
# them to zero.
blame_paths() {
  cat >"$volatile/paths" && write_marks "$1" "00010000${2}00000000" "00010000${2}00010000" <"$volatile/paths" &&
    in_index xattrop touch <"$volatile/paths"
}

# in_index INDEX COMMAND...: runs the command on the index entries for the paths on the standard input.
in_index() {
  index=$1
  shift
  sed "s|.*/|.glusterfs/indices/$index/|" | xargs -r "$@"
}

# list_all TEST...: prints the path below `.glusterfs` of every file and directory that passes the tests of `find`.
list_all() {
  find .glusterfs/[0-9a-f][0-9a-f] -mindepth 2 -maxdepth 2 "$@"
}

# GlusterFS does not sync a new name, so the other replica can have lost one in a power cut without any mark.
blame_directories() { list_all -type l -xtype d | blame_paths "$1" 00010000; }
# It does not sync its marks either. After a power cut of this node, they can lack any file.
blame_files() { list_all -type f | blame_paths "$1" 00010000; }
# A file is only dirty, and not blamed, until a second after its last write. It stays so if the client fails meanwhile.
blame_dirty() { list_index dirty | blame_paths "$1" 00010001; }

clear_marks() {
  zero=000000000000000000000000
  restore_files && { list_index xattrop && list_index dirty; } >"$volatile/paths" &&
    write_marks "$1" $zero $zero <"$volatile/paths" &&
    write_marks trusted.afr.dirty $zero $zero <"$volatile/paths" &&
    find .glusterfs/indices/xattrop .glusterfs/indices/dirty -name '????????-????-*' -delete
}

sync_brick() { sync -f .; }

# The healer works through its index in no particular order. Before the client can use both bricks again, only names
# and owners have to be healed. So files that lack nothing else wait in a folder beside the index.
defer_files() {
  mkdir -p .glusterfs/indices/deferred &&
    list_index deferred | select_marked "$1" -v | move_entries deferred xattrop &&
    list_index xattrop | select_paths -type f | select_marked "$1" | move_entries xattrop deferred
}

restore_files() { mkdir -p .glusterfs/indices/deferred && list_index deferred | move_entries deferred xattrop; }

# select_marked ATTRIBUTE [-v]: prints the paths in whose metadata counter GlusterFS has counted nothing, or the others.
select_marked() {
  xargs -r getfattr -e hex -n "$1" 2>/dev/null | awk '/^# file: / { path = $3 } sub(/.*=0x/, "") { print path, $0 }' |
    grep ${2:+"$2"} ' ............0000' | cut -d ' ' -f 1
}

# move_entries FROM TO: moves the entries for the paths on the standard input between two indices.
move_entries() {
  cat >"$volatile/moved" && in_index "$2" touch <"$volatile/moved" && in_index "$1" rm -f <"$volatile/moved"
}

# list_work ATTRIBUTE: prints a line for each of the first entries in the index: `much` for a directory in which the
# healer has to compare everything, and `little` for all others.
list_work() {
  list_index xattrop | head -n "$little_work" | while read -r path; do
    if [ -L "$path" ] && ! getfattr -e hex -n "$1" "$path" 2>/dev/null | grep -q '=0x00000000'; then
      echo much
    else
      echo little
    fi
  done
}

# A dirty mark outlives the last write by a second.
list_leftovers() { list_index dirty | sed 's|$||' | select_paths -follow -cmin +0.5; }

# print_healer_graph DATA: prints a volfile for a self-heal daemon that heals data (on) or only names and metadata
# (off). It has no quorum, because with one it would also guess if both bricks blame each other.
print_healer_graph() {
  awk -v data="$1" '
    $1 == "volume" { name = $2; text = ""; keep = 0 }
    $1 == "option" && $2 ~ /^(quorum-|ping-timeout|heal-timeout)|self-heal(-daemon)?$/ { next }
    { text = text $0 "\n" }
    $1 == "type" && $2 == "protocol/client" { keep = 1; text = text "option ping-timeout 5\n" }
    $1 == "type" && $2 == "cluster/replicate" {
      keep = 1
      sets = sets " " name
      text = text "option iam-self-heal-daemon yes\noption self-heal-daemon on\noption heal-timeout 5\n"
      text = text "option entry-self-heal on\noption metadata-self-heal on\noption data-self-heal " data "\n"
    }
    $1 == "end-volume" && keep { printf "%s", text }
    END { print "volume healer\ntype debug/io-stats\nsubvolumes" sets "\nend-volume" }
  ' "$volfile"
}

# keep_healer: runs the healer that the step needs. While the client writes alone, copying data would never end.
keep_healer() {
  case $step in
    naming | named | closing) wanted=off ;;
    healing) wanted=on ;;
    *) wanted= ;;
  esac
  if [ "$wanted" = "$healer_heals_data" ] && { [ -z "$healer" ] || kill -s 0 "$healer" 2>/dev/null; }; then return; fi
  stop_healer
  if [ -z "$wanted" ] || ! print_healer_graph "$wanted" >"$volatile/healer.vol"; then return; fi
  glusterfs --no-daemon --volfile="$volatile/healer.vol" --client-pid=-6 --process-name=lockstep-healer \
    --log-file="/var/log/glusterfs/lockstep-$volume.log" &
  healer=$! healer_heals_data=$wanted
}

stop_healer() {
  if [ -n "$healer" ]; then
    kill -s KILL "$healer" 2>/dev/null
    while kill -s 0 "$healer" 2>/dev/null; do wait "$healer" 2>/dev/null; done
  fi
  healer='' healer_heals_data=''
}
