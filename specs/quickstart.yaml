# yaml-language-server: $schema=../schemas/cluster.json
#
# A highly available PostgreSQL on two simulated nodes: if a node fails, the database starts on the other one. Try it.
# Nothing on this machine is changed:
#
#   bricklayer apply specs/quickstart.yaml
#   bricklayer simulate cut node01 specs/quickstart.yaml
#
apiVersion: bricklayer/v1
cluster: quickstart

# bricklayer simulates the nodes. `bricklayer init --server …` writes a spec for real ones.
transport: simulated

# The nodes get this spec and bricklayer. They correct drift, and serve a status page.
controls: true

# Each node keeps a copy of all data in the folder `disk`.
nodes:
  node01: {id: 1, disk: /data1}
  node02: {id: 2, disk: /data1}

# Switches a lost node off before its service starts on the other node.
fenceDevices:
  hypervisor:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root, identity_file: /etc/cluster/fence_virsh_key}
    plugs: {node01: vm01, node02: vm02}

services:
  db:
    # The room for the database. A write counts only when both nodes have it.
    storage: 1GiB
    resources:
      - ip: {address: 192.168.7.99/24}
      - postgresql: {}
