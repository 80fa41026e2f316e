# shellcheck shell=bash
# Serves an image from the admin host in place of Docker Hub, and lets Podman run inside a container.

readonly REGISTRY_PORT=5000

lab_registry() {
  local dir=$LAB_DIR/repository/images node
  need_lab
  (($#)) || die "usage: lab registry NODE...|off"
  if [[ $1 == off ]]; then admin_daemon_stop "$dir" && return; fi
  mkdir -p "$dir"
  admin_listens "$REGISTRY_PORT" ||
    admin_daemon "$dir/log" "$REGISTRY_PORT" /usr/bin/python3 "$LAB_HOME/registry.py" "$REGISTRY_PORT" "$dir/pid"
  for node in "$@"; do
    need_made "$node"
    (node_in "$node" sh -ec "$PODMAN_SETUP" "${SUBNET[management]}.1:$REGISTRY_PORT")
  done
}

# The root of a node is an overlay, which cannot carry another one. A node has no keyring, and only the settings of its
# own network become writable.
# shellcheck disable=SC2016 # expanded by the node
readonly PODMAN_SETUP='mkdir -p /etc/containers/registries.conf.d && cd /etc/containers
  printf "%s\n" "[[registry]]" prefix=\"docker.io\" "location=\"$0\"" insecure=true >registries.conf.d/lab.conf
  printf "%s\n" "[storage]" driver=\"vfs\" runroot=\"/run/containers/storage\" \
    graphroot=\"/var/lib/containers/storage\" >storage.conf
  printf "%s\n" "[containers]" keyring=false >containers.conf
  printf "%s\n" "[Service]" Type=oneshot "ExecStart=mount --bind /proc/sys/net /proc/sys/net" \
    "ExecStart=mount -o remount,bind,rw /proc/sys/net" "[Install]" WantedBy=multi-user.target \
    >/etc/systemd/system/network-settings.service
  systemctl --quiet enable --now network-settings.service
  sync --file-system .'
