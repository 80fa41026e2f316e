# `bricklayer apply FILE` runs this spec on simulated nodes. For your servers, adapt the lines that end with a comment.
# `bricklayer explain KEY` describes each key.
apiVersion: bricklayer/v1
cluster: my-cluster
transport: simulated # for real servers: {ssh: {user: root}}

nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}} # the addresses of your servers
  node02: {id: 2, addresses: {management: 192.168.8.12}}

fenceDevices:
  pdu:
    agent: fence_apc_snmp # what can switch a server off; others are fence_ipmilan and fence_virsh
    options: {ip: 10.9.0.100} # its address
    secrets: {community: {file: ./pdu.community}} # write its secret into this file
    plugs: {node01: "1", node02: "2"} # the outlets of your servers
