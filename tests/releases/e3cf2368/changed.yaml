apiVersion: bricklayer/v1
cluster: service
transport: simulated
nodes: {node01: {id: 1}, node02: {id: 2}}
volumes:
  data:
    replica: 2
    options: {user.team: sales}
    bricks: [node01:/bricks/data/brick, node02:/bricks/data/brick]
    profile: db-workload
mounts:
  data: {volume: data, path: /data}
fenceDevices:
  hypervisor:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root, identity_file: /etc/cluster/fence_virsh_key}
    plugs: {node01: vm01, node02: vm02}
services:
  db:
    resources:
      - ip: {address: 192.168.7.99/24}
      - mount: data
      - postgresql: {dataDir: /data/pgsql}
