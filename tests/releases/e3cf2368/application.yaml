apiVersion: bricklayer/v1
cluster: application
controls: {password: {file: page.password}}
transport: simulated
nodes: {node01: {id: 1, disk: /data1}, node02: {id: 2, disk: /data1}}
fenceDevices:
  hypervisor:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root, identity_file: /etc/cluster/fence_virsh_key}
    plugs: {node01: vm01, node02: vm02}
services:
  app:
    storage: 1GiB
    resources:
      - ip: {address: 192.168.7.98/24}
      - compose: ./compose.yaml
backups:
  first: {state: absent}
  second: {service: app, password: {file: backup.password}, repository: {directory: /mnt/nas}}
