# yaml-language-server: $schema=./cluster.json
# (`bricklayer schema > cluster.json` writes what this line asks for; editors then know every key below.)
#
#   bricklayer validate FILE    what is wrong or doubtful in here
#   bricklayer plan FILE        what would be done, and why
#   bricklayer apply FILE       makes it so
#
apiVersion: bricklayer/v1
cluster: starter

# How the nodes are reached. `simulated` is a cluster inside bricklayer, for trying things out.
transport: simulated
# transport:
#   ssh: {user: root}           # port, identityFile, knownHosts and sudo if your own ssh configuration lacks them

# The machines, by name. What is left out of `addresses` goes by the node's name.
nodes:
  node01: {}
  node02: {}
  node03: {}
# node04:
#   addresses: {management: 192.168.8.14, storage: {name: node04m, ip: 192.168.9.14}}

# With `managed`, bricklayer writes names that have an `ip` into /etc/hosts on every node.
# hosts: managed

volumes:
  data:
    # Two bricks with data and a third with names only, which decides when the two lose sight of each other.
    replica: 3
    arbiter: 1
    bricks:
      - node01:/bricks/data/brick
      - node02:/bricks/data/brick
      - node03:/bricks/data/brick
      # With a device, a blank one is formatted and mounted above the brick:
      # - {node: node03, path: /bricks/data/brick, device: /dev/vdb, filesystem: xfs}
    # profile: db-workload      # or virt: upstream's options for databases and for virtual machines
    options:
      network.ping-timeout: 20  # as `gluster volume set` takes them
    # state: started            # or stopped, or absent; what is only left out is never removed

mounts:
  data:
    volume: data
    path: /data
    # options: [log-level=WARNING]
    # nodes: [node01]           # all of them unless written
