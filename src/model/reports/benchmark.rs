//! The output of `bench`: the speed of a service on its volume, compared with a local disk.

use std::fmt;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use crate::model::{ClusterName, NodeName, ServiceName};

/// The result of one benchmark.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Benchmark {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The service that was measured.
    pub service: ServiceName,
    /// The node on which the service and the benchmark ran.
    pub node: NodeName,
    /// When the benchmark ended.
    #[schemars(with = "String")]
    pub at: Timestamp,
    /// The program that generated the load.
    pub tool: LoadTool,
    /// The size of the database or of the large file, in MiB.
    pub size_mib: u64,
    #[serde(flatten)]
    pub effort: Effort,
    /// One entry for each workload, in the order in which they ran.
    pub results: Vec<Comparison>,
    /// Where a synced write of 8 KiB spends its time.
    pub write_latency: WriteLatency,
    /// Circumstances that affect the results, one sentence each.
    pub notes: Vec<String>,
    /// Changes that would make the service faster, one sentence each.
    pub advice: Vec<String>,
}

/// How much a benchmark measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Effort {
    /// How often each workload runs.
    pub runs: u16,
    /// The number of pgbench's clients.
    pub clients: u16,
    /// How long pgbench runs each time, in seconds. After a restart, it runs twice as long.
    pub seconds: u64,
}

/// The program that generates the load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum LoadTool {
    Pgbench,
    /// The client of MariaDB, with the transactions of pgbench.
    Mariadb,
    Fio,
    /// `dd`, `split` and `ls`, on a node without fio.
    Coreutils,
}

/// The storage on which a workload runs: the volume, or a disk of the same node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Side {
    Replicated,
    Local,
}

/// A kind of load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    /// Fills the tables and builds their indexes.
    Load,
    /// Reads single rows, with warm caches.
    ReadOnly,
    /// The default transaction of pgbench, which is like TPC-B.
    ReadWrite,
    /// Reads single rows right after `read-write`.
    ReadAfterWrites,
    /// Reads single rows right after a restart.
    ReadAfterRestart,
    /// Creates and syncs 1,000 files of 4 KiB.
    SmallFiles,
    /// Lists the files that `small-files` created, with their sizes.
    ListDirectory,
    /// Writes and syncs one file.
    WriteLargeFile,
    /// Reads the file that `write-large-file` wrote, with direct I/O.
    ReadLargeFile,
}

impl Workload {
    #[must_use]
    pub fn unit(self) -> &'static str {
        match self {
            Self::Load | Self::WriteLargeFile | Self::ReadLargeFile => "MiB/s",
            Self::ReadOnly | Self::ReadWrite | Self::ReadAfterWrites | Self::ReadAfterRestart => "tps",
            Self::SmallFiles | Self::ListDirectory => "files/s",
        }
    }
}

/// The speed of one workload on the volume and on the local disk.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Comparison {
    pub workload: Workload,
    /// The unit of the rates: `tps`, `MiB/s` or `files/s`.
    pub unit: &'static str,
    /// The rate on the volume.
    pub replicated: Spread,
    /// The rate on the local disk.
    pub local: Spread,
    /// The median on the volume, divided by the median on the local disk.
    pub ratio: f64,
    pub limit: Bottleneck,
}

/// The median and the range of several measurements.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct Spread {
    pub median: f64,
    pub min: f64,
    pub max: f64,
}

impl FromIterator<f64> for Spread {
    fn from_iter<I: IntoIterator<Item = f64>>(values: I) -> Self {
        let mut values: Vec<f64> = values.into_iter().collect();
        values.sort_by(f64::total_cmp);
        let Some(last) = values.len().checked_sub(1) else { return Self::default() };
        Self { median: values[last / 2].midpoint(values[last.div_ceil(2)]), min: values[0], max: values[last] }
    }
}

/// The resource that limits a workload on the volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Bottleneck {
    Processor,
    Network,
    Disk,
    /// The round trips through FUSE, the GlusterFS client and the brick processes.
    Fuse,
}

/// The duration of a synced write and of its parts, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WriteLatency {
    /// The total duration of a synced write on the volume.
    pub total_ms: f64,
    /// The duration of a synced write on the local disk.
    pub disk_ms: f64,
    /// Two round trips to the slowest brick, for the write and for the sync. Null if that is unknown.
    pub network_ms: Option<f64>,
}

impl WriteLatency {
    /// The part of the write latency spent in FUSE and GlusterFS: the total minus disk and network.
    #[must_use]
    pub fn fuse_ms(&self) -> f64 {
        (self.total_ms - self.disk_ms - self.network_ms.unwrap_or_default()).max(0.0)
    }
}

impl fmt::Display for LoadTool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_of_an_even_number_of_runs_is_between_the_two_in_the_middle() {
        assert_eq!(Spread::from_iter([9.0, 1.0, 2.0]), Spread { median: 2.0, min: 1.0, max: 9.0 });
        assert_eq!(Spread::from_iter([9.0, 1.0, 2.0, 4.0]), Spread { median: 3.0, min: 1.0, max: 9.0 });
    }
}
