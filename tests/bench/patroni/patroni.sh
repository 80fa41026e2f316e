# shellcheck shell=bash
# Patroni on two nodes with synchronous replication and its shortest `ttl`, and etcd on three nodes.

patroni_hosts() { echo 192.168.7.11 192.168.7.12; }

etcd_config() {
  local address=192.168.10.1${1#node0}
  cat <<CONFIG
ETCD_NAME=$1
ETCD_DATA_DIR=/var/lib/etcd/bench
ETCD_LISTEN_PEER_URLS=http://$address:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$address:2380
ETCD_LISTEN_CLIENT_URLS=http://$address:2379
ETCD_ADVERTISE_CLIENT_URLS=http://$address:2379
ETCD_INITIAL_CLUSTER=node01=http://192.168.10.11:2380,node02=http://192.168.10.12:2380,node03=http://192.168.10.13:2380
CONFIG
}

# The cache and the checksums are those of bricklayer's database.
patroni_config() {
  cat <<CONFIG
scope: bench
name: $1
restapi: {listen: "$1h:8008", connect_address: "$1h:8008"}
etcd3: {hosts: ["192.168.10.11:2379", "192.168.10.12:2379", "192.168.10.13:2379"]}
watchdog: {mode: "off"}
bootstrap:
  initdb: [data-checksums]
  dcs:
    ttl: 20
    loop_wait: 2
    retry_timeout: 5
    synchronous_mode: true
    postgresql: {use_pg_rewind: true, parameters: {shared_buffers: $((LAB_MEMORY_MIB / 4))MB}}
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $1m:5432
  data_dir: /glvol00/patroni/data
  bin_dir: $(lab in "$1" sh -c 'echo /usr/lib/postgresql/*/bin')
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
  pg_hba: [local all all trust, host all all all trust, host replication all all trust]
CONFIG
}

patroni_deploy() {
  local node
  lab up --patroni node01 node02 node03
  for node in node01 node02 node03; do
    etcd_config "$node" | lab in "$node" sh -ec 'cat >/etc/default/etcd; systemctl restart --no-block etcd'
  done
  for node in node01 node02; do
    patroni_config "$node" | lab in "$node" sh -ec 'cat >/etc/patroni/config.yml
      install -d -o postgres /glvol00/patroni
      systemctl --quiet enable --now patroni
      sync --file-system /etc /glvol00'
  done
}

patroni_is_redundant() { [[ $(sql 'SELECT sync_state FROM pg_stat_replication') == sync ]]; }

patroni_move() { lab in "$1" patronictl -c /etc/patroni/config.yml switchover --force --leader "$1" --candidate "$2"; }
