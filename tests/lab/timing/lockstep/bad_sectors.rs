//! A cluster whose disks can get bad sectors, and the test that one of them does not keep the service down.
//! `soak/bad_disks.rs` has the other tests.

use std::time::{Duration, Instant};

use super::cluster::Cluster;
use super::with_image::IMAGE_SPEC;
use crate::lab::harness::{Lab, report};
use crate::lab::timing::failover::NODES;

const FILE: &str = "/gldata00/target";
const BRICK: &str = "/glvol00/brick";

/// The file on `brick`, and the offset in it, that have the first block of a file that `node` has mounted.
pub fn locate(lab: &Lab, node: &str, file: &str, brick: &str) -> (String, u64) {
    let script = format!(
        r"if [ -d {brick}/.shard ]; then
          at=$(($(xfs_io -r -c fiemap {file} | sed -n '2s/.*: \([0-9]*\)\.\..*/\1/p') * 512))
          if device=$(findmnt -nv -t btrfs -o SOURCE -T {file}); then
            sync -f {file}; blockdev --flushbufs $device
            at=$(btrfs-map-logical -l $at -b 4096 $device | awk '$5 ~ /physical/ {{ print $6; exit }}')
          fi
          echo {brick}/.shard/*.$((at / 16777216 + 1)) $((at % 16777216))
        else echo {} 0; fi",
        file.replace("/gldata00", brick)
    );
    let place = lab.sh(node, &script);
    let (path, offset) = place.trim().split_once(' ').expect("a path and an offset");
    (path.to_owned(), offset.parse().expect("a number"))
}

pub fn deploy_on_faulty_disks(spec: &str) -> Cluster {
    let lab = Lab::up(&NODES);
    lab.run_for_all("faulty").exits(0);
    let spec = lab.spec_from(spec, &[]);
    lab.apply(&spec).exits(0);
    Cluster { lab, spec }
}

/// A file of the service with known contents, and its place on the bricks.
pub struct Target<'a> {
    cluster: &'a Cluster,
    pub path: String,
    offset: u64,
    digest: String,
}

impl<'a> Target<'a> {
    /// The last block is only partly used.
    pub const BYTES: u64 = 3 * 4096 + 100;

    pub fn create(cluster: &'a Cluster) -> Self {
        let (lab, (active, _)) = (&cluster.lab, cluster.active_and_standby());
        let digest = lab.sh(active, &format!("head -c {} /dev/urandom | tee {FILE} | cksum", Self::BYTES));
        lab.sh(active, &format!("sync {FILE} /gldata00"));
        let (path, offset) = locate(lab, active, FILE, BRICK);
        Self { cluster, path, offset, digest }
    }

    /// Gives the block with this number one of the faults of `lab sectors`. Returns false if the node is off.
    pub fn damage(&self, node: &str, fault: &str, block: u64) -> bool {
        self.cluster.lab.run(&["sectors", node, fault, &self.path, &(self.offset + block * 4096).to_string()]).code == 0
    }

    /// Writes new data to the block, past all caches. Returns whether that has succeeded.
    pub fn overwrite(&self, node: &str, block: u64) -> bool {
        let write = format!("dd if=/dev/urandom of={FILE} bs=4k count=1 seek={block} oflag=direct conv=notrunc,fsync");
        self.cluster.lab.run_within("20", &["in", node, "sh", "-c", &write]).code == 0
    }

    /// Reads the file past all caches, and returns whether it has its first contents.
    pub fn is_intact(&self, node: &str) -> bool {
        let read = format!("dd if={FILE} bs=16k iflag=direct status=none | cksum");
        self.cluster.lab.run_within("20", &["in", node, "sh", "-c", &read]).stdout == self.digest
    }
}

/// Waits until `status` has this exit code, and returns its text on one line.
#[track_caller]
pub fn await_status(cluster: &Cluster, code: i32, part: &str) -> String {
    let start = Instant::now();
    loop {
        let status = cluster.lab.bricklayer(&["status", "-v", &cluster.spec]);
        let text = status.unwrapped_stdout();
        if status.code == code && text.contains(part) {
            return text;
        }
        assert!(start.elapsed() < Duration::from_secs(240), "no status with code {code} and `{part}`: {text}");
        std::thread::sleep(Duration::from_secs(2));
    }
}

/// The sector is below a page of a table, which PostgreSQL writes again at each of its starts.
pub fn survive_dead_sector(cluster: &Cluster, node: &str) {
    let (lab, (active, _)) = (&cluster.lab, cluster.active_and_standby());
    let sql = |text: &str| format!("cd / && runuser -u postgres -- psql -qAt -c \"{}\"", text.replace(';', "\" -c \""));
    let create = "CREATE TABLE t AS SELECT 1 AS n; CHECKPOINT; SELECT pg_relation_filepath('t')";
    let table = format!("/gldata00/pgsql/{}", lab.sh(active, &sql(create)).trim());
    let (path, offset) = locate(lab, active, &table, BRICK);
    lab.run(&["sectors", node, "dead", &path, &offset.to_string()]).exits(0);

    let start = Instant::now();
    lab.sh(active, &sql("UPDATE t SET n = 2"));
    assert_ne!(lab.try_sh(active, &sql("CHECKPOINT")).code, 0);
    let is_back = format!("{} | grep -x 2", sql("CHECKPOINT; SELECT n FROM t"));
    while !NODES.iter().any(|node| lab.succeeds(node, &is_back)) {
        assert!(start.elapsed() < Duration::from_secs(180), "the service stays down");
        std::thread::sleep(Duration::from_secs(1));
    }
    report(&format!("the service is back after {:.0?}", start.elapsed()));
    await_status(cluster, 2, &format!("disk /dev/vdb on {node}"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_dead_sector_of_the_standby_only_restarts_the_service_and_status_names_the_disk() {
    let cluster = deploy_on_faulty_disks(IMAGE_SPEC);
    survive_dead_sector(&cluster, cluster.active_and_standby().1);
    // The replica does without that sector.
    cluster.wait_until_resynced();
}
