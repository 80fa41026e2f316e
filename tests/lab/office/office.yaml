apiVersion: bricklayer/v1
cluster: office
transport: {ssh: LOGIN}
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}, disk: /glvol00}
  node02: {id: 2, addresses: {management: 192.168.8.12}, disk: /glvol00}
accounts:
  ann: {uid: 3001}
services:
  web:
    storage: 1GiB
    resources:
      - ip: {address: 192.168.7.80/24}
      - proxy:
          acme: ACME
          certificates: {"*.example.org": {file: ./own.pem}}
  files:
    storage: 1GiB
    with: web
    resources:
      - samba:
          users: {ann: {password: {file: ./password}}}
          shares: {office: {path: /srv/files/office, write: [ann]}}
  shop:
    storage: 1GiB
    https: {shop.example.com: 80}
    resources: [{compose: ./shop/compose.yaml}]
  scans:
    storage: 1GiB
    https: {scans.office.internal: 8000}
    resources: [{compose: ./scans/compose.yaml}]
  chat:
    storage: 1GiB
    https: {chat.example.org: web:80}
    resources: [{compose: ./chat/compose.yaml}]
