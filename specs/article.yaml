# yaml-language-server: $schema=../schemas/cluster.json
#
# Replicated storage for a database, without Pacemaker. Both nodes mount the volume. Each node has separate networks for
# management, for the cluster and for storage. specs/postgres-ha.yaml adds a highly available PostgreSQL.
#
apiVersion: bricklayer/v1
cluster: storage01
transport: {ssh: {user: root}}

nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11, cluster: node01h, storage: node01m}}
  node02: {id: 2, addresses: {management: 192.168.8.12, cluster: node02h, storage: node02m}}

volumes:
  data00:
    replica: 2
    bricks: [node01:/glvol00/brick, node02:/glvol00/brick]
    # Both nodes write to the volume, and nothing fences them. So if they lose contact, each changes its own replica, and
    # you have to discard one side. An arbiter prevents that (specs/arbiter.yaml), and so does a service that mounts it.
    lockstep: false
    # The volume options that GlusterFS recommends for databases: no caching, direct I/O.
    profile: db-workload

mounts:
  gldata00:
    volume: data00
    path: /gldata00
    options: [log-level=WARNING, log-file=/var/log/gluster.log]
