apiVersion: bricklayer/v1
cluster: degraded
transport: simulated
nodes: {node01: {}, node02: {}}
volumes:
  data:
    replica: 2
    bricks: [node01:/bricks/data/brick, node02:/bricks/data/brick]
    options: {user.team: sales}
