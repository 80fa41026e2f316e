apiVersion: bricklayer/v1
cluster: office
transport: simulated
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}, disk: /data1}
  node02: {id: 2, addresses: {management: 192.168.8.12}, disk: /data1}
fenceDevices:
  pdu:
    agent: fence_apc_snmp
    options: {ip: 10.9.0.100}
    secrets: {community: {file: ./token}}
    plugs: {node01: "1", node02: "2"}
accounts:
  ann: {uid: 3001}
services:
  db:
    storage: 1GiB
    resources:
      - ip: {address: 192.168.7.99/24}
      - postgresql: {}
  files:
    storage: 1GiB
    resources:
      - samba:
          users: {ann: {password: {file: ./token}}}
          shares: {office: {path: /srv/files/office, write: [ann]}}
      - ip: {address: 192.168.7.81/24}
  wiki:
    storage: 1GiB
    https: {wiki.lan: 8080}
    resources:
      - ip: {address: 192.168.7.80/24}
      - proxy: {}
      - container: {name: wiki, image: "docker.io/library/mediawiki:1.43", ports: ["8080:80"]}
backups:
  nightly:
    services: all
    repository: {directory: /mnt/nas}
    password: {file: ./token}
