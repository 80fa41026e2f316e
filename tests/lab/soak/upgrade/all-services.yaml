# Each kind of service, backup and notification that 852dd670 has. The test adds the repository and `notify`.
apiVersion: bricklayer/v1
cluster: all-services
transport: {ssh: {user: root}}
tls: true

nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}}
  node02: {id: 2, addresses: {management: 192.168.8.12}}

fenceDevices:
  pdu:
    agent: fence_apc_snmp
    options: {ip: 10.9.0.100}
    secrets: {community: {file: ./community}}
    plugs: {node01: "1", node02: "2"}

failoverDomains:
  first: {ordered: true, nodes: {node01: 1, node02: 2}}

volumes:
  data00: {replica: 2, bricks: [node01:/glvol00/brick, node02:/glvol00/brick], profile: postgresql}
  maria: {replica: 2, bricks: [node01:/glvol00/maria, node02:/glvol00/maria]}
  files: {replica: 2, bricks: [node01:/glvol00/files, node02:/glvol00/files]}
  exports: {replica: 2, bricks: [node01:/glvol00/exports, node02:/glvol00/exports]}
  web: {replica: 2, bricks: [node01:/glvol00/web, node02:/glvol00/web]}

mounts:
  gldata00: {volume: data00, path: /gldata00}
  maria: {volume: maria, path: /srv/maria, image: {size: 1GiB}}
  files: {volume: files, path: /srv/files, image: {size: 512MiB}}
  exports: {volume: exports, path: /srv/exports, image: {size: 512MiB}}
  web: {volume: web, path: /srv/web, image: {size: 512MiB}}

accounts:
  ann: {uid: 3001}

services:
  service01:
    failoverDomain: first
    resources:
      - ip: {address: 192.168.7.99/24}
      - mount: gldata00
      - postgresql: {dataDir: /gldata00/pgsql, access: [host all all 192.168.7.0/24 scram-sha-256]}
  maria:
    failoverDomain: first
    resources:
      - mount: maria
      - mariadb:
          dataDir: /srv/maria/mysql
          settings: {enforce_storage_engine: "", require_secure_transport: OFF}
          users: {app: {password: {file: ./password}, from: [192.168.7.0/24]}}
          databases: {app: {owner: app}}
      - ip: {address: 192.168.7.98/24}
  files:
    failoverDomain: first
    resources:
      - mount: files
      - samba:
          users: {ann: {password: {file: ./password}}}
          shares: {office: {path: /srv/files/office, write: [ann]}}
      - ip: {address: 192.168.7.81/24}
  exports:
    failoverDomain: first
    resources:
      - mount: exports
      - nfs: {exports: {projects: {path: /srv/exports/projects, write: [192.168.7.0/24]}}}
      - ip: {address: 192.168.7.82/24}
  web:
    failoverDomain: first
    resources:
      - ip: {address: 192.168.7.83/24}
      - mount: web
      - directory: {path: /srv/web/data}
      - container:
          name: site
          image: docker.io/library/busybox:1.37
          command: [httpd, -f, -p, "8080", -h, /data]
          ports: ["8080:8080"]
          volumes: ["/srv/web/data:/data"]
          check: {tcp: 8080, host: 192.168.7.83}
      - systemd: {unit: nginx, packages: [nginx], check: {http: "http://localhost/"}}

backups:
  rows: {service: service01, password: {file: ./password}, repository: REPOSITORY}
  tables: {service: maria, password: {file: ./password}, repository: REPOSITORY}
  shares: {service: files, password: {file: ./password}, repository: REPOSITORY}
