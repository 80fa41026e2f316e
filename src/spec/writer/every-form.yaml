apiVersion: bricklayer/v1
cluster: c1
transport: ssh
hosts: managed

nodes:
  n1: {id: 1, addresses: {storage: {name: n1m, ip: 10.0.1.1}}}
  n2: {id: 2, addresses: {storage: {name: n2m, ip: 10.0.1.2}}}
  n3: {state: absent}

corosync: {start: afterHeal}
quorumDevice: {host: qd1, tls: on}

volumes:
  data:
    replica: 2
    bricks:
      - {node: n1, path: /bricks/data/brick, device: /dev/vdb}
      - {node: n2, path: /bricks/data/brick, device: /dev/vdb, filesystem: ext4}
    options: {performance.io-thread-count: 8, performance.quick-read: off}
    lockstep: false
    verify: {schedule: weekly, rate: "20MB"}
  scratch: {bricks: [n1:/bricks/scratch/brick], allowRootPartition: true, state: stopped}

mounts:
  data: {volume: data, path: /data, nodes: [n1, n2]}
  old: {state: absent}

fenceDevices:
  bmc:
    agent: fence_ipmilan
    options: {lanplus: 1, username: fence}
    secrets: {password: {env: BMC_PASSWORD}}
    perNode: {n1: {ip: 10.9.0.1, ipport: 623}, n2: {ip: 10.9.0.2}}
  pdu: {agent: fence_apc, options: {ip: 10.9.0.9}, plugs: {n1: 1, n2: "02"}}

fenceLevels:
  n1: [[bmc], [pdu]]
  n2: [[bmc], [pdu]]

watchdog: {}

failoverDomains:
  home: {ordered: true, nodes: {n1: 1, n2: 2}}

services:
  db:
    resources:
      - mount: {name: data, timeouts: {stop: 10m}}
      - postgresql:
          dataDir: /data/pgsql
          port: 5433
          settings: {max_connections: 50}
          roles: {app: {password: {file: ./app.pw}}}
          databases: {app: {owner: app}}
  web:
    failoverDomain: home
    state: stopped
    recovery: relocate
    healGate: off
    acceptDataLoss: "true"
    resources:
      - ip: {address: 10.0.2.9/24}
      - systemd: nginx
      - lsb: {script: legacy, packages: [legacy]}
      - ocf:
          agent: heartbeat:Dummy
          secrets:
            token: {env: TOKEN}

exceptions:
  closed-port: "443"
