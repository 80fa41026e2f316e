# yaml-language-server: $schema=../schemas/cluster.json
#
# Like specs/lockstep.yaml, but the database is in an image on the volume, which is much faster (docs/images.md).
#
apiVersion: bricklayer/v1
cluster: cluster01-image
transport: {ssh: {user: root}}

nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11, cluster: node01h, storage: node01m}}
  node02: {id: 2, addresses: {management: 192.168.8.12, cluster: node02h, storage: node02m}}

corosync: {token: 3s, start: onBoot}

volumes:
  data00:
    replica: 2
    bricks: [node01:/glvol00/brick, node02:/glvol00/brick]

mounts:
  gldata00:
    volume: data00
    path: /gldata00
    options: [log-level=WARNING, log-file=/var/log/gluster.log]
    image: {size: 1GiB}

fenceDevices:
  kvmhost01:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root}
    # bricklayer copies the key to each node, where only root can read it.
    secrets: {identity_file: {file: ./fence_virsh_key}}
    plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster}

failoverDomains:
  dom01: {restricted: true, nodes: {node01: 1, node02: 2}}

services:
  service01:
    failoverDomain: dom01
    resources:
      - ip: {address: 192.168.7.99/24}
      - mount: gldata00
      - postgresql:
          dataDir: /gldata00/pgsql
          access: [host all all 192.168.7.0/24 scram-sha-256]
