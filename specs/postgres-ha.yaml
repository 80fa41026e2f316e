# yaml-language-server: $schema=../schemas/cluster.json
#
# A highly available PostgreSQL on two nodes without a shared disk. Its files are on a replicated volume. If a node
# fails, Pacemaker moves the IP address, the mount and the server to the other node. Deploy it, then start the service:
#
#   bricklayer apply specs/postgres-ha.yaml
#   bricklayer service enable service01 specs/postgres-ha.yaml
#
apiVersion: bricklayer/v1
cluster: cluster01
transport: {ssh: {user: root}}

nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11, cluster: node01h, storage: node01m}}
  node02: {id: 2, addresses: {management: 192.168.8.12, cluster: node02h, storage: node02m}}

# A node that is silent for this long counts as lost and is fenced. With two nodes, bricklayer also sets `two_node` in
# corosync.conf, which implies `wait_for_all`.
corosync: {token: 20s}

volumes:
  data00:
    replica: 2
    bricks: [node01:/glvol00/brick, node02:/glvol00/brick]
    # The volume options with which PostgreSQL is safe and fast.
    profile: postgresql

# A service lists this mount, so Pacemaker mounts it only on the node on which the service runs.
mounts:
  gldata00:
    volume: data00
    path: /gldata00
    options: [log-level=WARNING, log-file=/var/log/gluster.log]

fenceDevices:
  kvmhost01:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root, identity_file: /etc/cluster/fence_virsh_key}
    plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster}

failoverDomains:
  # Without `ordered`, both nodes have the same priority, and the service stays where it is after a failover.
  dom01: {restricted: true, nodes: {node01: 1, node02: 2}}

services:
  service01:
    failoverDomain: dom01
    autostart: false
    resources:
      - ip: {address: 192.168.7.99/24}
      - mount: gldata00
      - postgresql:
          dataDir: /gldata00/pgsql
          access: [host all all 192.168.7.0/24 scram-sha-256]
          # A role and a database for an application. Its password is in a local file that only you can read:
          # roles: {app: {password: {file: ./app.password}}}
          # databases: {app: {owner: app}}
