apiVersion: bricklayer/v1
cluster: starter
transport: simulated # for real servers: {ssh: {user: root}}
tls: true
controls: {password: {file: ./status.password}}
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}, disk: /data1} # its address and data disk
  node02: {id: 2, addresses: {management: 192.168.8.12}, disk: /data1} # the same
fenceDevices:
  pdu:
    agent: fence_apc_snmp # what can switch a server off; also fence_ipmilan or fence_virsh
    options: {ip: 10.9.0.100} # its address
    secrets: {community: {file: ./pdu.community}} # write its secret into this file
    plugs: {node01: "1", node02: "2"} # the outlets of your servers

services:
  db:
    storage: 1GiB # you can raise it later, but not lower it
    resources:
      - ip: {address: 192.168.7.99/24} # a free address in your clients' network
      - postgresql:
          access: [hostssl all all 192.168.7.0/24 scram-sha-256] # your clients' network
          roles: {app: {password: {file: ./app.password}}}
          databases: {app: {owner: app, locale: en-US}} # the language of your texts
