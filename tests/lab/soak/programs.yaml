apiVersion: bricklayer/v1
cluster: programs
transport: {ssh: {user: root}}
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}}
  node02: {id: 2, addresses: {management: 192.168.8.12}}
volumes:
  www: {replica: 2, bricks: [node01:/glvol00/www, node02:/glvol00/www]}
  maria: {replica: 2, bricks: [node01:/glvol00/maria, node02:/glvol00/maria]}
mounts:
  www: {volume: www, path: /srv/www}
  maria: {volume: maria, path: /var/lib/mysql, image: {size: 1GiB}}
fenceDevices:
  host:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root}
    secrets: {identity_file: {file: ./fence_virsh_key}}
    plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster}
accounts:
  mysql: {uid: 901}
  editor: {uid: 3001, groups: [www-data]}
services:
  web:
    resources:
      - ip: {address: 192.168.7.80/24}
      - mount: www
      - directory: {path: /srv/www/sites/main, owner: editor, group: www-data, mode: "2750"}
      - systemd:
          unit: nginx
          packages: [nginx]
          check: {http: "http://localhost/"}
          files:
            /etc/nginx/sites-enabled/default: {state: absent}
            /etc/nginx/token: {secret: {file: ./token}, group: www-data, onChange: nothing}
            /etc/nginx/conf.d/site.conf:
              onChange: reload
              content: |
                server {
                  root /srv/www/sites/main;
                  autoindex on;
                  location /text { return 200 'first `id` "$uri" ä'; }
                  location /token { alias /etc/nginx/token; }
                }
      - ocf:
          agent: heartbeat:Dummy
          check: {command: [test, "!", -e, /run/sick], failAfter: 10s}
          files: {/etc/dummy.conf: {content: one}}
  maria:
    resources:
      - ip: {address: 192.168.7.82/24}
      - mount: maria
      - directory: {path: /var/lib/mysql, owner: mysql}
      - systemd:
          unit: mariadb
          packages: [mariadb-server]
          database: true
          check: {tcp: 3306}
          files:
            /etc/mysql/mariadb.conf.d/90-site.cnf:
              content: |
                [mariadbd]
                max_connections = 50
                innodb_log_file_buffering = ON
            /etc/systemd/system/mariadb.service.d/first-start.conf:
              content: |
                [Service]
                ExecStartPre=/bin/sh -c 'test -d /var/lib/mysql/mysql || mariadb-install-db --skip-name-resolve'
