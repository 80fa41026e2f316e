apiVersion: bricklayer/v1
cluster: my-cluster
transport: simulated # for real servers: {ssh: {user: root}}
controls: {password: {file: ./status.password}}
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}, disk: /data1} # its address and data disk
  node02: {id: 2, addresses: {management: 192.168.8.12}, disk: /data1} # the same
fenceDevices: # or `smartPlugs`, or a `witness`; delete this section, and `validate` shows how
  pdu:
    agent: fence_apc_snmp # what can switch a server off; also fence_ipmilan or fence_virsh
    options: {ip: 10.9.0.100} # its address
    secrets: {community: {file: ./pdu.community}} # write its secret into this file
    plugs: {node01: "1", node02: "2"} # the outlets of your servers
