//! Runs the workloads on a volume and on a local disk, and parses their rates.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use super::role::BenchServer;
use crate::model::{
    Command, Effort, LoadTool, Output, Program, Query, ReadError, Script, Side, Workload, WriteLatency, script,
};
use crate::tools::{field, rows, succeeded};

/// Reports how much space and memory a benchmark may use.
const QUERY_BENCH: Script = script!("query-bench", "../tools/mount/service-files.sh", "query-bench.sh");
const BENCH_FILES: Script = script!("bench-files", "../tools/mount/service-files.sh", "measure.sh", "bench-files.sh");

/// The time limit of a benchmark command, excluding the measurement itself. It covers a checkpoint or dropping a large
/// database.
const BASE_DEADLINE: Duration = Duration::from_secs(900);

/// The space and the memory that a benchmark may use on a node. All sizes are in MiB.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Capacity {
    /// The local directory under which the benchmark creates its working directory.
    pub parent: String,
    /// Whether the benchmark's local directory is on the same file system as the node's brick.
    pub is_brick_disk: bool,
    pub has_fio: bool,
    pub local: u64,
    /// The space that the benchmark may use on the volume, in MiB. `None` if the volume is not mounted on this node.
    pub volume: Option<u64>,
    pub memory: u64,
    /// The cache of the database. 0 without one, as are `log_size` and `free_connections`.
    pub cache_size: u64,
    pub log_size: u64,
    pub free_connections: u64,
}

/// Queries the space and memory that a benchmark may use. `brick` is the node's own brick of the volume at `mount`.
#[must_use]
pub fn capacity(mount: &str, brick: Option<&str>, server: Option<&BenchServer>) -> Query<Capacity> {
    let args = [mount, brick.unwrap_or_default()].map(str::to_owned);
    let args = args.into_iter().chain(server.into_iter().flat_map(|server| server.args.clone()));
    let script = server.map_or(QUERY_BENCH, |server| server.query);
    Query { command: Command::reads(Program::Script(script), args), read: read_capacity }
}

fn read_capacity(output: &Output) -> Result<Capacity, ReadError> {
    succeeded(output, "sh")?;
    let values: BTreeMap<&str, &str> = rows::<2>(&output.stdout)?.into_iter().map(Into::into).collect();
    let missing = |key: &str| ReadError::Garbled(format!("`{key}` is missing"));
    let size = |key: &str| field::<u64>(values.get(key).unwrap_or(&"-"));
    Ok(Capacity {
        parent: (*values.get("parent").ok_or_else(|| missing("parent"))?).to_owned(),
        is_brick_disk: values.contains_key("brick-disk"),
        has_fio: values.contains_key("fio"),
        local: size("local")?.ok_or_else(|| missing("local"))?,
        volume: size("volume")?,
        memory: size("memory")?.ok_or_else(|| missing("memory"))?,
        cache_size: size("cache")?.unwrap_or_default(),
        log_size: size("log")?.unwrap_or_default(),
        free_connections: size("connections")?.unwrap_or_default(),
    })
}

/// Builds the commands that create, measure and remove the folders and databases of a benchmark on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Testbed {
    pub mount: String,
    pub server: Option<BenchServer>,
    /// The floating address of the service, if it has one.
    pub address: Option<IpAddr>,
    pub capacity: Capacity,
}

impl Testbed {
    #[must_use]
    pub fn tool(&self) -> LoadTool {
        match &self.server {
            Some(server) => server.tool,
            None if self.capacity.has_fio => LoadTool::Fio,
            None => LoadTool::Coreutils,
        }
    }

    #[must_use]
    pub fn create_folders(&self) -> Command {
        self.files(&["prepare"])
    }

    /// Creates the benchmark's databases. `None` for a service without a database. [`uses_socket`] parses the output.
    #[must_use]
    pub fn create_databases(&self) -> Option<Command> {
        match self.address {
            Some(address) => self.database(&["prepare", &address.to_string()]),
            None => self.database(&["prepare"]),
        }
    }

    /// Measures the latency of synced writes, and the round trip to the brick `hosts`. [`read_latency`] parses the
    /// output.
    #[must_use]
    pub fn latency(&self, hosts: &[&str]) -> Command {
        self.files(&[&["latency"], hosts].concat())
    }

    /// Runs one benchmark workload on the volume or on the local disk. [`read_sample`] parses the output.
    #[must_use]
    pub fn measure(&self, side: Side, workload: Workload, size_mib: u64, effort: Effort) -> Command {
        let seconds = if workload == Workload::ReadAfterRestart { 2 * effort.seconds } else { effort.seconds };
        let [side, workload, mib] = [side.to_string(), workload.to_string(), size_mib.to_string()];
        let command = self
            .database(&["measure", &side, &workload, &mib, &effort.clients.to_string(), &seconds.to_string()])
            .unwrap_or_else(|| self.files(&["measure", &side, &workload, &mib, &self.tool().to_string()]));
        // Even a slow network loads half a MiB per second.
        command.within(BASE_DEADLINE + Duration::from_secs(seconds + 2 * size_mib))
    }

    /// For the local disk, restarts the benchmark's temporary server. For the volume, only runs a checkpoint, so
    /// that Pacemaker can then restart the service quickly.
    #[must_use]
    pub fn restart(&self, side: Side) -> Option<Command> {
        self.database(&[if side == Side::Local { "restart" } else { "checkpoint" }])
    }

    /// The commands that remove the benchmark's databases and folders, also after a benchmark that was killed.
    pub fn clean(&self) -> impl Iterator<Item = Command> {
        self.database(&["clean"]).into_iter().chain([self.files(&["clean"])])
    }

    fn files(&self, action: &[&str]) -> Command {
        let args = [&[self.mount.as_str(), &self.capacity.parent], action].concat();
        Command::changes(Program::Script(BENCH_FILES), args).within(BASE_DEADLINE)
    }

    fn database(&self, action: &[&str]) -> Option<Command> {
        let server = self.server.as_ref()?;
        let args = server
            .args
            .iter()
            .chain([&self.mount, &self.capacity.parent])
            .map(String::as_str)
            .chain(action.iter().copied());
        Some(Command::changes(Program::Script(server.script), args).within(BASE_DEADLINE))
    }
}

/// Whether the client has to use the local socket instead of the address of the service.
#[must_use]
pub fn uses_socket(stdout: &str) -> bool {
    stdout.trim() == "socket"
}

/// Whether a command of [`Testbed::clean`] has skipped the volume, because the service does not run on the node.
#[must_use]
pub fn has_skipped_volume(stdout: &str) -> bool {
    stdout.trim() == "elsewhere"
}

/// The result of one benchmark run: its rate, and the node's utilization as fractions of 1.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Sample {
    pub rate: f64,
    pub processor: f64,
    pub iowait: f64,
    /// The utilization, from 0 to 1, of the busiest network interface that reports its speed.
    pub network: f64,
}

/// Parses the rate and the node's utilization from the output of [`Testbed::measure`].
///
/// # Errors
/// If the output is not one line of four numbers, or the rate is not positive.
pub fn read_sample(stdout: &str) -> Result<Sample, ReadError> {
    let [rate, processor, iowait, network] = only_row(stdout)?;
    let fraction = |text| field(text).map(Option::unwrap_or_default);
    Ok(Sample {
        rate: read_rate(rate)?,
        processor: fraction(processor)?,
        iowait: fraction(iowait)?,
        network: fraction(network)?,
    })
}

/// Parses the latency of a synced write from the output of [`Testbed::latency`].
///
/// # Errors
/// If the output is not one line with two positive rates and a time.
pub fn read_latency(stdout: &str) -> Result<WriteLatency, ReadError> {
    let [volume, disk, round_trip] = only_row(stdout)?;
    Ok(WriteLatency {
        total_ms: 1000.0 / read_rate(volume)?,
        disk_ms: 1000.0 / read_rate(disk)?,
        network_ms: field::<f64>(round_trip)?.map(|ms| 2.0 * ms),
    })
}

fn only_row<const N: usize>(stdout: &str) -> Result<[&str; N], ReadError> {
    match rows(stdout)?[..] {
        [row] => Ok(row),
        _ => Err(ReadError::Garbled("expected one line".to_owned())),
    }
}

fn read_rate(text: &str) -> Result<f64, ReadError> {
    let rate = field::<f64>(text)?.filter(|rate| rate.is_finite() && *rate > 0.0);
    rate.ok_or_else(|| ReadError::Garbled(format!("`{text}` is not a rate")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_measurement_without_a_rate_is_an_error() {
        let sample = Sample { rate: 1172.7, processor: 0.73, iowait: 0.1, network: 0.01 };
        assert_eq!(read_sample("1172.7\t0.73\t0.10\t0.01\n"), Ok(sample));
        for rate in ["", "0", "inf", "-"] {
            assert!(read_sample(&format!("{rate}\t0.73\t0.10\t0.01\n")).is_err(), "{rate}");
        }
        assert_eq!(read_latency("500\t4000\t-\n"), Ok(WriteLatency { total_ms: 2.0, disk_ms: 0.25, network_ms: None }));
    }
}
