//! Reads and changes the settings of sbd, the daemon that lets a watchdog reset a node which has lost its cluster.
//!
//! sbd starts and stops only together with Corosync.

use std::time::Duration;

use crate::desired::Spec;
use crate::model::{Command, ModuleName, NodeName, Output, Program, Query, ReadError, Script, script};
use crate::tools::{rows, succeeded};

/// Reads and changes the settings of sbd, and restarts it together with the cluster.
const SBD: Script = script!("sbd", "../../tools/node/put.sh", "sbd.sh");

pub const DEFAULT_DEVICE: &str = "/dev/watchdog";
/// What `module: auto` tries: the watchdogs of ACPI, Intel, AMD, QEMU and Xen, and then that of the kernel.
const DRIVERS: [&str; 6] = ["wdat_wdt", "iTCO_wdt", "sp5100_tco", "i6300esb", "xen_wdt", "softdog"];
/// How long a member may take to stop its resources and to start again.
const RESTART_DEADLINE: Duration = Duration::from_secs(900);

/// sbd also accepts `/dev/null`, and then runs without a watchdog.
#[must_use]
pub fn is_watchdog_device(path: &str) -> bool {
    path.strip_prefix(DEFAULT_DEVICE).is_some_and(|number| number.bytes().all(|byte| byte.is_ascii_digit()))
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SbdSettings {
    pub device: String,
    pub timeout: Duration,
}

/// sbd on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sbd {
    /// The settings for the next start.
    pub settings: SbdSettings,
    /// Whether it is configured to exchange messages through a shared disk.
    pub has_disk: bool,
    /// Whether its settings have changed since it started.
    pub is_outdated: bool,
    /// The watchdogs of the node, each with the program that has opened it.
    pub watchdogs: Vec<(String, Option<String>)>,
    /// The kernel module that is loaded before each start.
    pub module: Option<ModuleName>,
}

#[must_use]
pub fn query() -> Query<Sbd> {
    Query { command: Command::reads(Program::Script(SBD), ["query"]), read }
}

fn read(output: &Output) -> Result<Sbd, ReadError> {
    succeeded(output, "findutils")?;
    let rows: Vec<[&str; 2]> = rows(&output.stdout)?;
    let all = |key: &'static str| rows.iter().filter(move |[name, _]| *name == key).map(|[_, value]| *value);
    let garbled = |what: &str| ReadError::Garbled(format!("sbd has no valid {what}"));
    let seconds = all("timeout").next().and_then(|value| value.trim_end_matches('s').parse().ok());
    let settings = SbdSettings {
        device: all("device").next().ok_or_else(|| garbled("SBD_WATCHDOG_DEV"))?.to_owned(),
        timeout: Duration::from_secs(seconds.ok_or_else(|| garbled("SBD_WATCHDOG_TIMEOUT"))?),
    };
    let watchdog = |text: &str| match text.split_once(' ') {
        Some((path, user)) => (path.to_owned(), Some(user.to_owned())),
        None => (text.to_owned(), None),
    };
    let (has_disk, is_outdated) = (all("disk").next().is_some(), all("outdated").next().is_some());
    let module = all("module").find_map(|name| ModuleName::new(name).ok());
    Ok(Sbd { settings, has_disk, is_outdated, watchdogs: all("watchdog").map(watchdog).collect(), module })
}

/// Writes the settings, and makes sbd start together with Corosync from now on.
#[must_use]
pub fn configure(SbdSettings { device, timeout }: &SbdSettings) -> Command {
    Command::changes(Program::Script(SBD), ["configure", device, &timeout.as_secs().to_string()])
}

pub(super) fn is_auto(module: &ModuleName) -> bool {
    module.as_str() == ModuleName::AUTO
}

/// The module that must exist for `module` to work.
pub(super) fn last_resort(module: &ModuleName) -> &str {
    if is_auto(module) { DRIVERS[DRIVERS.len() - 1] } else { module.as_str() }
}

/// Whether the running kernel has the module.
pub(super) fn has_module(module: &str) -> Query<bool> {
    let command = Command::reads(Program::Tool("modprobe"), ["--dry-run", module]);
    Query { command, read: |output| Ok(output.status == 0) }
}

/// The drop-in for the unit of sbd that loads `module`.
pub(super) fn drop_in(module: &ModuleName, device: &str) -> String {
    if is_auto(module) {
        format!(include_str!("sbd-auto.conf"), drivers = DRIVERS.join(" "), device = device)
    } else {
        format!(include_str!("sbd.conf"), module = module)
    }
}

pub(super) fn load(module: &ModuleName, device: &str) -> Command {
    let args = if is_auto(module) {
        ["find", &DRIVERS.join(" "), device].map(str::to_owned)
    } else {
        ["load", module.as_str(), device].map(str::to_owned)
    };
    Command::changes(Program::Script(SBD), args).with_input(drop_in(module, device))
}

/// Stops and starts the cluster on a node. Afterwards, sbd runs with its current settings if it is enabled.
#[must_use]
pub fn restart_cluster() -> Command {
    Command::changes(Program::Script(SBD), ["restart"]).within(RESTART_DEADLINE)
}

/// The command with which a person lets the watchdog reset a node. `None` if the spec has no watchdog.
pub(crate) fn test_command(spec: &Spec, node: &NodeName) -> Option<String> {
    let device = spec.watchdog.as_ref()?.device_of(node).map_or(DEFAULT_DEVICE, |path| path.as_str());
    Some(format!("sbd -w {device} test-watchdog"))
}
