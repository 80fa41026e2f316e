# shellcheck shell=bash
# The cluster on which the benchmarks of resyncs run. REPLICAS is 2, for a pair in lockstep, or 3.
set -euo pipefail
shopt -s inherit_errexit

ROOT=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../..
WORK=$(mktemp -d /tmp/bricklayer-bench.XXXXXX)
REPLICAS=${REPLICAS:-2}
mapfile -t NODES < <(seq -f node0%g "$REPLICAS")
readonly ROOT WORK NODES BRICKLAYER=${BRICKLAYER:-$ROOT/target/release/bricklayer} ADDRESS=192.168.7.99
export LAB_NAME=resync$REPLICAS LAB_DIR=/var/tmp/bricklayer-lab.resync$REPLICAS
export LAB_BRICK_SIZE=${LAB_BRICK_SIZE:-16G}
binary=$BRICKLAYER
trap 'lab down >&2; rm -r "$WORK"' EXIT

lab() { "$ROOT/tests/lab/lab" "$@"; }
on() { lab in "$1" sh -ec "$2"; }
bricklayer() { lab admin "$binary" --state-dir "$WORK/state" "$@" "$WORK/spec.yaml"; }

on_all() {
  local node job jobs=()
  for node in "${NODES[@]}"; do on "$node" "$1" & jobs+=($!); done
  for job in "${jobs[@]}"; do wait "$job"; done
}

await() {
  local limit=$((SECONDS + 1800))
  until "$@" >"$WORK/output" 2>&1; do
    ((SECONDS < limit)) || { cat "$WORK/output" >&2 && exit 1; }
    sleep 1
  done
}

deploy() {
  prepare
  bricklayer apply --yes
}

# prepare: boots the nodes, and writes the spec. `node_kind` can be an option of `lab up`.
prepare() {
  local keys=$LAB_DIR/ssh
  [[ $BRICKLAYER != "$ROOT/"* ]] || cargo build --release --locked --manifest-path "$ROOT/Cargo.toml"
  lab packages
  lab up ${node_kind:+"$node_kind"} "${NODES[@]}"
  sed -e "s|{user: root}|{user: root, identityFile: $keys/id_ed25519, knownHosts: $keys/known_hosts}|" \
    -e "s|scram-sha-256|trust|; s|./fence_virsh_key|$keys/fence_key|" "$ROOT/specs/lockstep.yaml" >"$WORK/spec.yaml"
  # The first comparison of the replicas would run during a measurement.
  sed -i '/^    profile:/a\    verify: never' "$WORK/spec.yaml"
  if ((REPLICAS == 3)); then
    sed -i -e '/^  node02:/{p; s/node02/node03/g; s/id: 2/id: 3/; s/8\.12/8.13/}; s/replica: 2/replica: 3/' \
      -e 's|^    path: /gldata00$|&\n    image: false|' \
      -e 's|brick]|brick, node03:/glvol00/brick]|; s/gluster}/gluster, node03: RHCSvm03-gluster}/' "$WORK/spec.yaml"
  fi
}

# fill 'PREFIX FILES BYTES'...: the bricks are mounted without `dirsync` meanwhile, which is much faster.
fill() {
  local node units=glvol00.mount
  if ((REPLICAS == 2)); then units+=' bricklayer-lockstep-data00'; fi
  bricklayer cluster stop --yes
  for node in "${NODES[@]}"; do on "$node" 'cat >/run/fill.py' <"$ROOT/tests/bench/fill.py"; done
  on_all "systemctl stop $units; mount /dev/vdb /glvol00; cd /glvol00/brick; $(printf 'python3 /run/fill.py %s\n' "$@")
    cd /; umount /glvol00; systemctl start $units"
  bricklayer cluster start
}

# add_data PREFIX GIB: 10,000 files for each GiB. Nine tenths of the data are in large files.
add_data() { fill "${1}1 $(($2 * 9990)) 10748" "${1}2 $(($2 * 10)) 96636764"; }

# find_roles: sets active and standby.
# shellcheck disable=SC2034
find_roles() {
  active=node01 standby=node02
  on node01 'mountpoint -q /gldata00' || active=node02 standby=node01
}

new_disk() {
  on "$standby" 'systemctl stop pacemaker' && lab cut "$standby" &&
    mkfs.xfs -q -f -i size=512 "$LAB_DIR/nodes/$standby/vdb.img" && lab boot "$standby" &&
    bricklayer node replace "$standby" --lost "$standby"
}

# This is much cheaper than `status`.
is_current() {
  ((REPLICAS == 3)) || on "$1" "[ \$(cibadmin -Q | grep -c ',both,[0-9]*,up,start,false,false,false') = 2 ]"
}

await_health() { await is_current node01 && await is_current node02 && await bricklayer status; }

# time_recovery EVENT: prints the seconds until `status` is healthy, and the longest pause of a client.
time_recovery() {
  local pause
  pause=$({
    sleep 4
    began=$SECONDS
    "$1" >"$WORK/event" 2>&1 || { cat "$WORK/event" >&2 && exit 1; }
    await_health && echo $((SECONDS - began)) >"$WORK/seconds"
  } | lab admin /usr/bin/python3 "$ROOT/tests/bench/patroni/client.py" "$ADDRESS") || return
  printf '%s %.1f\n' "$(<"$WORK/seconds")" "${pause#* }"
}

# read_by NODE: the MiB that the brick's process has read since it started, from its disk and from the network.
# shellcheck disable=SC2016 # expanded on the node
read_by() { on "$1" 'cat /proc/$(pidof glusterfsd)/io' | awk '$1 == "rchar:" { print int($2 / 2 ^ 20) }'; }

# median WORD...: that of the last field, in the lines of $WORK/samples that begin with these words.
median() {
  awk -v key="$* " 'index($0, key) == 1 { print $NF }' "$WORK/samples" | sort -g |
    awk '{ all[NR] = $1 } END { print (all[int((NR + 1) / 2)] + all[int(NR / 2) + 1]) / 2 }'
}

declare -A results
rows=() column=''

# record ROW VALUE: stores a result for the current column.
record() {
  [[ " ${rows[*]@Q} " == *" ${1@Q} "* ]] || rows+=("$1")
  results[$1,$column]=$2
  echo "$column: $1: $2" >&2
}

# print_table TITLE COLUMN...
print_table() {
  local row
  printf '%-46s' "$1" && printf '%11s' "${@:2}" && echo
  for row in "${rows[@]}"; do
    printf '%-46s' "$row"
    for column in "${@:2}"; do printf '%11s' "${results[$row,$column]}"; done
    echo
  done
}
