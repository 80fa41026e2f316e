# yaml-language-server: $schema=../schemas/cluster.json
#
# A highly available web server on Debian: bricklayer installs nginx, and Pacemaker runs it on one of two nodes. A third
# node has only arbiter bricks, so that a split-brain is not possible.
#
# Copy a file to /var/www/html/files on the node that runs the service, and open http://192.168.7.98/files/FILE.
#
apiVersion: bricklayer/v1
cluster: web
transport: {ssh: {user: root}}

nodes:
  node01: {id: 1}
  node02: {id: 2}
  node03: {id: 3}

volumes:
  files:
    replica: 3
    arbiter: 1
    # Each brick is on the file system that is mounted at /glvol00.
    bricks: ['node01:/glvol00/files', 'node02:/glvol00/files', 'node03:/glvol00/files']

# A directory below the one from which nginx serves files by default. Its files are in an image on the volume.
mounts:
  files: {volume: files, path: /var/www/html/files, image: {size: 1GiB}}

fenceDevices:
  kvmhost01:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root, identity_file: /etc/cluster/fence_virsh_key}
    plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster, node03: RHCSvm03-gluster}

failoverDomains:
  # The service never runs on node03, so nginx is not installed there.
  web: {restricted: true, nodes: {node01: 1, node02: 1}}

services:
  web:
    failoverDomain: web
    resources:
      - ip: {address: 192.168.7.98/24}
      - mount: files
      # Pacemaker starts the unit. It does not start at boot.
      - systemd: {unit: nginx, packages: [nginx]}
