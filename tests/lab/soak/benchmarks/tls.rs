//! Prints the cost of TLS with each cipher. Speeds are only reported, because they depend on the machine.

use crate::lab::harness::{Lab, report};
use crate::lab::timing::failover::NODES;

const CIPHERS: [&str; 4] =
    ["plain", "TLS_AES_256_GCM_SHA384", "TLS_AES_128_GCM_SHA256", "TLS_CHACHA20_POLY1305_SHA256"];
const ROUNDS: usize = 5;
const VOLUMES: &str = "tls: true
volumes:
  plain:
    replica: 2
    lockstep: false
    bricks: [node01:/glvol00/plain, node02:/glvol00/plain]
    profile: postgresql
    verify: never
  tls:
    replica: 2
    lockstep: false
    bricks: [node01:/glvol00/tls, node02:/glvol00/tls]
    profile: postgresql
    verify: never
";

/// `ssl.cipher-list` has no effect on TLS 1.3, so each client offers one cipher by the configuration of OpenSSL.
const PREPARE: &str = r#"volume=tls suite=$cipher
if [ $cipher = plain ]; then volume=plain suite=TLS_AES_256_GCM_SHA384; fi
printf 'openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\nCiphersuites = %s\n' $suite >/run/$cipher
export OPENSSL_CONF=/run/$cipher
openssl s_client -brief -connect node02m:24007 -cert /etc/ssl/glusterfs.pem </dev/null 2>&1 | grep "Ciphersuite: $suite"
mkdir /mnt/$cipher
mount -t glusterfs localhost:/$volume /mnt/$cipher
install -d -o postgres $data
su postgres -c "cd / && $bin/initdb --no-sync $data && $bin/pg_ctl -D $data -l $data/log start && pgbench -i -q -s 4""#;

/// Each prints a rate.
const WORKLOADS: [(&str, &str); 3] = [
    ("pgbench, tps", "su postgres -c 'pgbench -n -c 8 -j 2 -T 5 && psql -qc CHECKPOINT' | awk '/^tps/ { print $3 }'"),
    (
        "write, MiB/s",
        "dd if=/dev/zero of=$data.file bs=1M count=128 conv=fsync 2>&1 | awk 'END { print 128 / $(NF - 3) }'",
    ),
    ("read, MiB/s", "dd if=$data.file of=/dev/null bs=1M iflag=direct 2>&1 | awk 'END { print 128 / $(NF - 3) }'"),
];

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn each_cipher_compared_with_no_encryption() {
    let lab = Lab::up(&NODES);
    lab.apply(&lab.spec(&NODES, VOLUMES)).exits(0);
    for command in ["volume stop plain", "volume set plain client.ssl off server.ssl off", "volume start plain"] {
        lab.gluster(command);
    }
    let run = |index: usize, script: &str| {
        let variables = format!("cipher={0} data=/mnt/{0}/{index} bin=/usr/lib/postgresql/15/bin", CIPHERS[index]);
        lab.sh("node01", &format!("set -e; {variables}; export PGPORT=544{index}\n{script}"))
    };
    for index in 0..CIPHERS.len() {
        run(index, PREPARE);
    }
    for (name, script) in WORKLOADS {
        let round = |_| std::array::from_fn(|index| run(index, script).trim().parse().unwrap());
        let rounds: [[f64; CIPHERS.len()]; ROUNDS] = std::array::from_fn(round);
        let sorted = |index: usize| {
            let mut rates = rounds.map(|round| round[index]);
            rates.sort_by(f64::total_cmp);
            rates
        };
        for (index, cipher) in CIPHERS.iter().enumerate() {
            let [least, _, median, _, most] = sorted(index);
            let ratio = median / sorted(0)[ROUNDS / 2];
            report(&format!("{name}, {cipher}: {median:.0} ({least:.0} to {most:.0}), ratio {ratio:.2}"));
        }
    }
}
