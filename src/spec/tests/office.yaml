# All templates in one cluster, and every section of a spec.
apiVersion: bricklayer/v1
cluster: office
transport: simulated
tls: {names: [db.example.com]}
hosts: managed
poolOptions: {cluster.server-quorum-ratio: 60%}

nodes:
  node01: {id: 3, addresses: {management: 192.168.8.11, storage: {name: node01m, ip: 192.168.9.11}}}
  node02: {id: 7, addresses: {management: 192.168.8.12, storage: {name: node02m, ip: 192.168.9.12}}}

fenceDevices:
  pdu:
    agent: fence_apc_snmp
    options: {ip: 10.9.0.100}
    secrets: {community: {file: ./pdu.community}}
    plugs: {node01: "1", node02: "2"}
  bmc:
    agent: fence_ipmilan
    options: {username: fence}
    secrets: {password: {file: ./bmc.password}}
    perNode: {node01: {ip: 10.9.0.1}, node02: {ip: 10.9.0.2}}
fenceLevels: {node01: [[bmc], [pdu]], node02: [[bmc], [pdu]]}

volumes:
  files: {replica: 2, bricks: [node01:/data1/files, node02:/data1/files]}
  db: {replica: 2, bricks: [node01:/data1/db, node02:/data1/db]}
  wiki: {replica: 2, bricks: [node01:/data1/wiki, node02:/data1/wiki]}
  erp: {replica: 2, bricks: [node01:/data1/erp, node02:/data1/erp], profile: postgresql}
  archive:
    replica: 2
    bricks: [node01:/data1/archive, node02:/data1/archive]
    clients: [app01]
    profile: db-workload
    options: {performance.cache-size: 64MB}
    quota: {/: 1GB}
    verify: {schedule: saturday 03:00, rate: 20MB}

mounts:
  files: {volume: files, path: /srv/files, image: {size: 768MiB}}
  db: {volume: db, path: /srv/db, image: {size: 512MiB}}
  wiki: {volume: wiki, path: /srv/wiki}
  erp: {volume: erp, path: /srv/erp}
  archive: {volume: archive, path: /srv/archive, options: [log-level=WARNING], nodes: [node01]}

accounts:
  team: {gid: 3000}
  ann: {uid: 3001, groups: [team]}
  bob: {uid: 3002, groups: [team]}
  media: {uid: 77}
  wiki: {uid: 901, gid: 902, home: /srv/wiki, shell: /bin/sh}

services:
  files:
    resources:
      - mount: files
      - samba:
          users: {ann: {password: {file: ./ann.password}}, bob: {password: {file: ./bob.password}}}
          shares:
            office: {path: /srv/files/office, write: [team], recycle: true}
            homes: {path: /srv/files/homes, write: [team]}
            macs: {path: /srv/files/macs, write: [ann], private: true, timeMachine: 512MiB}
            R&D: {path: /srv/files/entwürfe, guests: read, write: [team], settings: {comment: Drafts}}
            invoices: {path: /srv/files/invoices, write: [ann], read: [bob]}
      - nfs:
          exports:
            projects: {path: /srv/files/projects, write: [192.168.7.0/24], read: ["fd00:7::13/128"], user: nobody}
            media: {path: /srv/files/Fotos März, write: ["*"], user: media, unprivilegedPorts: true}
      - ip: {address: 192.168.7.81/24}
      - container:
          name: site
          image: docker.io/library/busybox:1.37
          volumes: ["/srv/files/site:/data", "/etc/site.conf:/etc/httpd.conf:ro"]
          secrets: {ADMIN_PASSWORD: {file: ./site.password}}
          files: {/etc/site.conf: {content: "A:*"}}
  db:
    resources:
      - ip: {address: 192.168.8.90/24}
      - mount: db
      - mariadb:
          dataDir: /srv/db/mysql
          users:
            wiki: {password: {file: ./wiki.password}, from: [192.168.8.0/24, 10.0.0.7, "2001:db8::/32"]}
            reports: {password: {file: ./wiki.password}}
          databases: {wiki: {owner: wiki, read: [reports]}}
  erp:
    resources:
      - ip: {address: 192.168.7.99/24}
      - mount: erp
      - postgresql: {dataDir: /srv/erp/pgsql}
  wiki:
    after: [db]
    resources:
      - mount: wiki
      - directory: {path: /srv/wiki/data, owner: wiki}
      - systemd:
          unit: apache2
          packages: [apache2, mediawiki]
          files:
            /etc/mediawiki/wiki.password: {secret: {file: ./settings.password}, group: www-data}
            /usr/local/bin/install-wiki:
              mode: "0755"
              content: |
                #!/bin/sh -e
                php install.php # once
      - ocf: {agent: "heartbeat:Dummy", secrets: {fake: {file: ./dummy.secret}}}

backups:
  pages:
    service: db
    schedule: daily 02:30
    keep: {all: 36h, daily: 14, monthly: 3}
    verify: weekly
    repository: {directory: /mnt/nas}
    password: {file: ./pages.password}
  books:
    service: erp
    repository:
      s3:
        endpoint: https://s3.example.com:9000
        bucket: backups
        region: eu-west-1
        path: /office
        uriStyle: host
        key: {file: ./s3.key}
        secret: {file: ./s3.secret}
    password: {file: ./books.password}
  uploads:
    service: wiki
    schedule: 6h
    before: date >stamp
    stop: true
    scratch: /var/scratch
    repository:
      ssh:
        host: nas.example.com
        port: 2222
        user: backup
        path: office
        key: {file: ./nas.key}
        hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl
    password: {file: ./uploads.password}
  old:
    volume: archive
    schedule: monthly
    repository: {directory: /mnt/nas}
    password: {file: ./old.password}

notify:
  admins:
    mail:
      server: smtp.example.com
      port: 465
      user: cluster
      password: {file: ./smtp.password}
      from: cluster@example.com
      to: [admin@example.com]
  phone: {ntfy: {url: {file: ./ntfy.url}, token: {file: ./ntfy.token}}}
  chat: {slack: {url: {file: ./slack.url}}}
  team: {teams: {url: {file: ./teams.url}}}
  guild: {discord: {url: {file: ./discord.url}}}
  push: {gotify: {url: {file: ./gotify.url}, token: {file: ./gotify.token}}}
  bot: {telegram: {token: {file: ./bot.token}, chat: "-100123"}}
  tickets: {webhook: {url: {file: ./tickets.url}, body: "title={{subject}}", contentType: text/plain}}
  alive: {heartbeat: {url: {file: ./alive.url}}}
