# shellcheck shell=bash
# The cluster of specs/postgres-ha-tuned.yaml, without failback.

bricklayer() { lab admin "$BRICKLAYER" "$@" "$WORK/service.yaml"; }

bricklayer_hosts() { echo 192.168.7.99; }

bricklayer_deploy() {
  local keys
  keys=$(lab_dir)/ssh
  lab up node01 node02
  install -m 600 "$keys/fence_key" "$WORK/fence_virsh_key"
  sed -e "s|{user: root}|{user: root, identityFile: $keys/id_ed25519, knownHosts: $keys/known_hosts}|" \
    -e 's|scram-sha-256|trust|; s|failback: true|failback: false|' "$ROOT/specs/postgres-ha-tuned.yaml" \
    >"$WORK/service.yaml"
  # The first comparison of the replicas would run during a measurement.
  sed -i '/^    profile:/a\    verify: never' "$WORK/service.yaml"
  if [[ -n ${IMAGE-} ]]; then sed -i "s|^    path: /gldata00|&\n    image: {size: $IMAGE}|" "$WORK/service.yaml"; fi
  bricklayer apply --yes
}

bricklayer_is_redundant() { bricklayer status; }

bricklayer_move() { bricklayer service relocate service01 --to "$2"; }

# bricklayer_phases START LENGTH: prints the duration of each phase of a pause, from the journals of the nodes.
bricklayer_phases() {
  journalctl --quiet --file "$(lab_dir)/nodes/*/journal/*/*.journal*" --merge --since "@$1" --output short-unix |
    awk -v last="$1" -v pause="$2" '
      function ends(phase, at) { if (!seen[phase]++) { print phase, at - last; last = at } }
      BEGIN { end = last + pause }
      $1 >= end { next }
      /A new membership/ { ends("detection", $1) }
      / was terminated \(/ { ends("fencing", $1) }
      /Result of (start|stop) operation for service01-/ && !/start operation for service01-postgresql/ {
        ends($7 "-" substr($10, length("service01-") + 1), $1)
      }
      END { ends("start-postgresql", end) }'
}
