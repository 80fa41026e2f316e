//! Simulates `systemctl` of systemd 252, and the effects of starting and stopping units.

use std::borrow::Cow;
use std::fmt::Write;

use super::call_and_output::{Call, failed, printed, silent};
use super::cluster::{COROSYNC, JOIN, PACEMAKER, QDEVICE};
use super::disk_state::ActiveMount;
use super::node_state::{Active, Unit};
use super::world::World;
use super::{advance_time, findmnt_and_volume_access, glusterd_start_guard};
use crate::{NodeName, Output, cluster};

const UNIT_FOLDER: &str = "/etc/systemd/system/";
/// The service units in packages, with their descriptions.
const SERVICES: [(&str, &str); 6] = [
    ("corosync-qdevice.service", "Corosync Qdevice daemon"),
    ("corosync.service", "Corosync Cluster Engine"),
    ("glusterd.service", "GlusterFS, a clustered file-system server"),
    ("pacemaker.service", "Pacemaker High Availability Cluster Manager"),
    ("postgresql.service", "PostgreSQL RDBMS"),
    ("ssh.service", "OpenBSD Secure Shell server"),
];
/// The units whose Debian packages also contain a `SysV` init script.
const SYSV_UNITS: [&str; 4] = ["corosync.service", "pacemaker.service", "postgresql.service", "ssh.service"];
/// The properties that `systemctl show` prints for a mount unit, before the common ones.
const MOUNT_PROPERTIES: [&str; 4] = ["Where", "What", "Options", "Type"];
/// The properties of all units, in the order in which `systemctl show` prints them.
const COMMON_PROPERTIES: [&str; 9] = [
    "Id",
    "Description",
    "LoadState",
    "ActiveState",
    "SubState",
    "FragmentPath",
    "UnitFileState",
    "ActiveEnterTimestampMonotonic",
    "NeedDaemonReload",
];
const CHANGED_ON_DISK: &str = "changed on disk. Run 'systemctl daemon-reload' to reload units.\n";
const NO_INSTALL: &str = "The unit files have no installation config (WantedBy=, RequiredBy=, Also=,\nAlias= settings in \
    the [Install] section, and DefaultInstance= for template\nunits). This means they are not meant to be enabled using \
    systemctl.\n";

pub(crate) fn is_mount(unit: &str) -> bool {
    unit.strip_suffix(".mount").is_some()
}

/// Why a unit did not start or stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnitError {
    NotFound,
    /// The unit file is invalid.
    BadSetting,
    /// The unit failed, or one that it requires.
    JobFailed,
    /// The unit's process exited with an error.
    ProcessFailed,
}

/// Simulates `systemctl`.
pub fn systemctl(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let mut words = Vec::new();
    let mut properties = Vec::new();
    let mut now = false;
    let mut args = call.args.iter();
    while let Some(&arg) = args.next() {
        match arg {
            "-p" | "--property" => properties.extend(args.next().iter().flat_map(|list| list.split(','))),
            "--now" => now = true,
            "--" | "--no-pager" | "--quiet" | "-q" | "--system" => {}
            _ if arg.starts_with("--property=") => properties.extend(arg["--property=".len()..].split(',')),
            _ if arg.starts_with("--") => return failed(1, format!("systemctl: unrecognized option '{arg}'\n")),
            _ => words.push(arg),
        }
    }
    let Some((verb, units)) = words.split_first() else { return silent() };
    let units: Vec<String> = units.iter().map(|unit| full_name(unit)).collect();
    match *verb {
        "show" => show(world, at, &properties, &units),
        "is-enabled" => is_enabled(world, at, &units),
        "is-active" => is_active(world, at, &units),
        "daemon-reload" => reload(world, at),
        "enable" | "disable" => {
            let change = if *verb == "enable" { enable } else { disable };
            let job = if *verb == "enable" { "start" } else { "stop" };
            let mut output = each(&units, |unit| change(world, at, unit));
            // systemctl reports the links in alphabetical order, not in the order of its arguments.
            let mut lines: Vec<&str> = output.stderr.split_inclusive('\n').collect();
            lines.sort_unstable();
            output.stderr = sysv_messages(world, at, verb, &units) + &lines.concat();
            // Without `--no-reload`, systemctl always reloads the unit files, even if no link has changed.
            reload(world, at);
            if now && output.success() {
                let jobs = each(&units, |unit| run_job(world, at, job, unit));
                output = Output { stderr: output.stderr + &jobs.stderr, ..jobs };
            }
            output
        }
        "start" | "stop" | "restart" => each(&units, |unit| run_job(world, at, verb, unit)),
        "reset-failed" => silent(),
        other => failed(1, format!("Unknown command verb {other}.\n")),
    }
}

/// Simulates `stop-gluster`. Stopping glusterd also ends its bricks. If glusterd was killed, the script ends them.
pub fn stop_gluster(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let output = run_job(world, at, "stop", "glusterd.service");
    if output.success() {
        world.node_mut(at).end_bricks();
    }
    output
}

/// The name of the mount unit for a path.
#[must_use]
pub fn mount_unit(path: &str) -> String {
    let is_plain = |b: u8| b.is_ascii_alphanumeric() || b":_.".contains(&b);
    let mut name = String::new();
    for byte in path.trim_matches('/').bytes() {
        match byte {
            b'/' => name.push('-'),
            _ if is_plain(byte) => name.push(char::from(byte)),
            _ => _ = write!(name, "\\x{byte:02x}"),
        }
    }
    name + ".mount"
}

fn full_name(unit: &str) -> String {
    let suffixes = [".service", ".mount", ".target", ".timer", ".socket"];
    if suffixes.iter().any(|suffix| unit.ends_with(suffix)) { unit.to_owned() } else { format!("{unit}.service") }
}

/// Calls `run` for each unit. Returns all output and the last nonzero exit status.
fn each(units: &[String], mut run: impl FnMut(&str) -> Output) -> Output {
    let mut combined = silent();
    for unit in units {
        let output = run(unit);
        combined.stdout += &output.stdout;
        combined.stderr += &output.stderr;
        if output.status != 0 {
            combined.status = output.status;
        }
    }
    combined
}

/// The value of a setting in a unit file.
fn setting<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    text.lines()
        .rev()
        .find_map(|line| line.trim().strip_prefix(key)?.strip_prefix('='))
        .filter(|value| !value.is_empty())
}

fn unit_state<'w>(world: &'w World, at: &NodeName, unit: &str) -> Option<&'w Unit> {
    world.nodes[at].units.get(unit)
}

fn active(world: &World, at: &NodeName, unit: &str) -> Active {
    unit_state(world, at, unit).map_or(Active::Inactive, |unit| unit.active)
}

/// The text of a unit file in `/etc`.
fn unit_file<'w>(world: &'w World, at: &NodeName, unit: &str) -> Option<&'w str> {
    world.nodes[at].files.get(&[UNIT_FOLDER, unit].concat()).map(|file| file.text.as_str())
}

/// The text of a unit file in `/etc`, or for glusterd the text of bricklayer's drop-in.
fn text_on_disk<'w>(world: &'w World, at: &NodeName, unit: &str) -> Option<&'w str> {
    let drop_in = || world.nodes[at].files.get(glusterd_start_guard::UNIT_FILE).map(|file| file.text.as_str());
    if unit == glusterd_start_guard::UNIT { drop_in() } else { unit_file(world, at, unit) }
}

/// The unit file as systemd uses it. While the unit is in use, this is the text that systemd last read.
fn unit_text<'w>(world: &'w World, at: &NodeName, unit: &str) -> Option<&'w str> {
    let in_use = unit_state(world, at, unit).filter(|unit| unit.active != Active::Inactive);
    in_use.and_then(|unit| unit.read.as_deref()).or_else(|| text_on_disk(world, at, unit))
}

fn has_file(world: &World, at: &NodeName, unit: &str) -> bool {
    unit_file(world, at, unit).is_some() || (unit.ends_with(".service") && unit_state(world, at, unit).is_some())
}

/// Whether systemd has generated the unit of a mount from `/etc/fstab`.
fn is_in_fstab(world: &World, at: &NodeName, unit: &str) -> bool {
    let table = world.nodes[at].files.get("/etc/fstab").map_or("", |file| file.text.as_str());
    let mut paths = table.lines().filter_map(|line| line.split_whitespace().nth(1));
    paths.any(|path| mount_unit(path) == unit) && unit_file(world, at, unit).is_none()
}

fn is_stale(world: &World, at: &NodeName, unit: &str) -> bool {
    let in_use = unit_state(world, at, unit).filter(|unit| unit.active != Active::Inactive);
    // glusterd can run without having read any file in `/etc`, if it was started before the drop-in existed.
    let read =
        in_use.map(|in_use| in_use.read.as_deref()).filter(|read| unit == glusterd_start_guard::UNIT || read.is_some());
    read.is_some_and(|read| text_on_disk(world, at, unit).is_some_and(|text| Some(text) != read))
}

fn load_state(world: &World, at: &NodeName, unit: &str) -> &'static str {
    let is_misnamed = |text: &str| setting(text, "Where").is_none_or(|path| mount_unit(path) != unit);
    if is_mount(unit) && unit_text(world, at, unit).is_some_and(is_misnamed) {
        "bad-setting"
    } else if has_file(world, at, unit) || active(world, at, unit) == Active::Active {
        "loaded"
    } else {
        "not-found"
    }
}

/// Whether a unit mounts a local file system.
#[must_use]
pub(crate) fn is_local_mount(world: &World, at: &NodeName, unit: &str) -> bool {
    unit_file(world, at, unit).and_then(|text| setting(text, "What")).is_some_and(|what| what.starts_with("/dev/"))
}

pub(crate) fn start_unit(world: &mut World, at: &NodeName, unit: &str) -> Result<(), UnitError> {
    match load_state(world, at, unit) {
        "not-found" => return Err(UnitError::NotFound),
        "bad-setting" => return Err(UnitError::BadSetting),
        _ if active(world, at, unit) == Active::Active => return Ok(()),
        // systemd skips a unit if its `ExecCondition` fails, and reports no error.
        _ if unit == glusterd_start_guard::UNIT && !glusterd_start_guard::may_serve_bricks(world, at) => return Ok(()),
        _ => {}
    }
    let text = unit_text(world, at, unit).map(str::to_owned);
    let started = match unit {
        COROSYNC => cluster::watchdog::start_with_corosync(world, at) && cluster::start_corosync(world, at),
        JOIN => cluster::start_joining(world, at),
        QDEVICE => cluster::start_qdevice(world, at),
        PACEMAKER => cluster::start_corosync_for(world, at) && cluster::start_pacemaker(world, at),
        _ if is_mount(unit) => mount_by_unit(world, at, text.as_deref()),
        _ => cluster::lockstep::start_daemon(world, at, unit, text.as_deref().unwrap_or_default()),
    };
    if unit == PACEMAKER && !started {
        // Corosync did not start, so systemd did not try to start Pacemaker.
        return Err(UnitError::JobFailed);
    }
    let since_ms = world.clock_ms;
    let node = world.node_mut(at);
    let pid = node.new_pid();
    let new = || Unit { wanted_by: None, active: Active::Inactive, read: None, pid: 0, since_ms: 0 };
    let state = node.units.entry(unit.to_owned()).or_insert_with(new);
    state.active = if started { Active::Active } else { Active::Failed };
    state.read = text;
    state.pid = pid;
    state.since_ms = since_ms;
    if unit == "glusterd.service" {
        start_glusterd(world, at);
    }
    match (started, unit) {
        (true, _) => Ok(()),
        (false, COROSYNC | QDEVICE) => Err(UnitError::ProcessFailed),
        _ => Err(UnitError::JobFailed),
    }
}

fn start_glusterd(world: &mut World, at: &NodeName) {
    let (uuid, now) = (world.uuid(), world.clock_ms);
    let node = world.node_mut(at);
    if node.glusterd.uuid.is_empty() {
        node.glusterd.uuid = uuid;
    }
    node.glusterd.started_ms = now;
    node.glusterd.bricks_from_peers.clear();
    node.glusterd.shd_pid = node.new_pid();
    advance_time::start_bricks(world, at);
}

fn stop_unit(world: &mut World, at: &NodeName, unit: &str) -> Result<(), UnitError> {
    if load_state(world, at, unit) == "not-found" {
        return Err(UnitError::NotFound);
    }
    let path = unit_text(world, at, unit).and_then(|text| setting(text, "Where").map(str::to_owned));
    let node = world.node_mut(at);
    if let Some(path) = path {
        let busy = node.processes().any(|(brick, _)| node.mount_of(brick) == path);
        if busy {
            return Err(UnitError::JobFailed);
        }
        node.mounts.remove(&path);
    }
    match unit {
        "glusterd.service" => node.end_bricks(),
        PACEMAKER => cluster::stop_pacemaker(world, at),
        COROSYNC => {
            // Pacemaker requires Corosync, so systemd stops it first.
            let _ = stop_unit(world, at, PACEMAKER);
            cluster::end_qdevice(world, at, Active::Inactive);
            cluster::end_corosync(world, at, true);
            cluster::watchdog::stop_with_corosync(world, at);
        }
        QDEVICE => cluster::end_qdevice(world, at, Active::Inactive),
        _ => {}
    }
    let node = world.node_mut(at);
    if let Some(state) = node.units.get_mut(unit) {
        state.active = Active::Inactive;
    }
    Ok(())
}

/// Restarts a unit. With Corosync, this also restarts the quorum device daemon.
fn restart_unit(world: &mut World, at: &NodeName, unit: &str) -> Result<(), UnitError> {
    let restarts_qdevice = unit == COROSYNC && active(world, at, QDEVICE) == Active::Active;
    stop_unit(world, at, unit)?;
    start_unit(world, at, unit)?;
    if restarts_qdevice { start_unit(world, at, QDEVICE) } else { Ok(()) }
}

fn mount_by_unit(world: &mut World, at: &NodeName, text: Option<&str>) -> bool {
    let text = text.unwrap_or_default();
    let (Some(what), Some(path)) = (setting(text, "What"), setting(text, "Where")) else { return false };
    let fstype = setting(text, "Type").unwrap_or("auto");
    let options = setting(text, "Options").unwrap_or_default();
    let device = world.nodes[at].devices.get(what).and_then(Option::as_ref);
    let fstype = match fstype {
        "glusterfs" if findmnt_and_volume_access::can_mount(world, at, what, options) => "fuse.glusterfs",
        "xfs" | "ext4" if device.is_some_and(|device| device.kind == fstype) => fstype,
        _ => return false,
    };
    let mount = ActiveMount {
        source: what.to_owned(),
        fstype: fstype.to_owned(),
        tcp_timeout: findmnt_and_volume_access::tcp_timeout(world, what),
    };
    let node = world.node_mut(at);
    node.make_directories(path);
    node.mounts.insert(path.to_owned(), mount);
    true
}

pub(super) fn run_job(world: &mut World, at: &NodeName, verb: &str, unit: &str) -> Output {
    let mut stderr = String::new();
    if is_stale(world, at, unit) {
        stderr = format!("Warning: The unit file, source configuration file or drop-ins of {unit} {CHANGED_ON_DISK}");
    }
    let result = match verb {
        "start" => start_unit(world, at, unit),
        "stop" => stop_unit(world, at, unit),
        _ => restart_unit(world, at, unit),
    };
    match result {
        Ok(()) => Output { stderr, ..silent() },
        Err(UnitError::NotFound) => {
            let reason = if verb == "stop" { "not loaded" } else { "not found" };
            failed(5, format!("Failed to {verb} {unit}: Unit {unit} {reason}.\n"))
        }
        Err(UnitError::BadSetting) => {
            failed(1, format!("Failed to {verb} {unit}: Unit {unit} has a bad unit file setting.\n"))
        }
        Err(UnitError::JobFailed) if unit == PACEMAKER => {
            failed(1, "A dependency job for pacemaker.service failed. See 'journalctl -xe' for details.\n")
        }
        Err(UnitError::JobFailed) => failed(1, stderr + "Job failed. See \"journalctl -xe\" for details.\n"),
        Err(UnitError::ProcessFailed) => failed(
            1,
            format!(
                "Job for {unit} failed because the control process exited with error code.\nSee \"systemctl status \
                 {unit}\" and \"journalctl -xeu {unit}\" for details.\n"
            ),
        ),
    }
}

/// The messages of `systemctl enable` and `disable` for units that also have a `SysV` init script.
fn sysv_messages(world: &World, at: &NodeName, verb: &str, units: &[String]) -> String {
    let is_debian = world.nodes[at].family == "debian";
    let with_script =
        units.iter().filter(|unit| is_debian && SYSV_UNITS.contains(&unit.as_str()) && has_file(world, at, unit));
    with_script.fold(String::new(), |text, unit| {
        let (helper, name) = ("/lib/systemd/systemd-sysv-install", unit.trim_end_matches(".service"));
        format!(
            "{text}Synchronizing state of {unit} with SysV service script with {helper}.\nExecuting: {helper} {verb} {name}\n"
        )
    })
}

/// The target that starts a unit at boot if it is enabled. `None` if the unit file has no `WantedBy`.
fn wanted_by(world: &World, at: &NodeName, unit: &str) -> Option<String> {
    match unit_file(world, at, unit) {
        Some(text) => setting(text, "WantedBy").map(str::to_owned),
        None => Some("multi-user.target".to_owned()),
    }
}

fn enable(world: &mut World, at: &NodeName, unit: &str) -> Output {
    if !has_file(world, at, unit) {
        return failed(1, format!("Failed to enable unit: Unit file {unit} does not exist.\n"));
    }
    let Some(target) = wanted_by(world, at, unit) else { return failed(0, NO_INSTALL) };
    let folder = if unit_file(world, at, unit).is_some() { UNIT_FOLDER } else { "/lib/systemd/system/" };
    let units = &mut world.node_mut(at).units;
    let new = || Unit { wanted_by: None, active: Active::Inactive, read: None, pid: 0, since_ms: 0 };
    let state = units.entry(unit.to_owned()).or_insert_with(new);
    if state.wanted_by.is_some() {
        return silent();
    }
    let line = format!("Created symlink {UNIT_FOLDER}{target}.wants/{unit} -> {folder}{unit}.\n");
    state.wanted_by = Some(target);
    failed(0, line)
}

fn disable(world: &mut World, at: &NodeName, unit: &str) -> Output {
    let exists = has_file(world, at, unit);
    let state = world.nodes.get_mut(at).and_then(|node| node.units.get_mut(unit));
    match state.and_then(|state| state.wanted_by.take()) {
        Some(target) => failed(0, format!("Removed \"{UNIT_FOLDER}{target}.wants/{unit}\".\n")),
        None if exists => silent(),
        None => failed(1, format!("Failed to disable unit: Unit file {unit} does not exist.\n")),
    }
}

fn reload(world: &mut World, at: &NodeName) -> Output {
    let names: Vec<String> = world.nodes[at].units.keys().cloned().collect();
    for unit in names {
        let text = text_on_disk(world, at, &unit).map(str::to_owned);
        let state = world.nodes.get_mut(at).and_then(|node| node.units.get_mut(&unit));
        if let (Some(state), Some(text)) = (state, text) {
            state.read = Some(text);
        }
    }
    silent()
}

fn file_state(world: &World, at: &NodeName, unit: &str) -> &'static str {
    match unit_state(world, at, unit).and_then(|unit| unit.wanted_by.as_ref()) {
        _ if is_in_fstab(world, at, unit) => "generated",
        _ if !has_file(world, at, unit) => "",
        Some(_) => "enabled",
        None if wanted_by(world, at, unit).is_none() => "static",
        None => "disabled",
    }
}

fn is_enabled(world: &World, at: &NodeName, units: &[String]) -> Output {
    let mut output = each(units, |unit| match file_state(world, at, unit) {
        "" => failed(1, format!("Failed to get unit file state for {unit}: No such file or directory\n")),
        state => printed(format!("{state}\n")),
    });
    let enabled = output.stdout.lines().any(|state| state != "disabled");
    output.status = i32::from(!enabled || output.status != 0);
    output
}

fn is_active(world: &World, at: &NodeName, units: &[String]) -> Output {
    let mut output = each(units, |unit| printed(format!("{}\n", states(active(world, at, unit), unit).0)));
    output.status = if output.stdout.lines().any(|state| state == "active") { 0 } else { 3 };
    output
}

/// `ActiveState` and `SubState`.
fn states(active: Active, unit: &str) -> (&'static str, &'static str) {
    match active {
        Active::Inactive => ("inactive", "dead"),
        Active::Active if is_mount(unit) => ("active", "mounted"),
        Active::Active => ("active", "running"),
        Active::Failed => ("failed", "failed"),
        Active::Restarting { .. } => ("activating", "auto-restart"),
    }
}

fn show(world: &World, at: &NodeName, wanted: &[&str], units: &[String]) -> Output {
    let mut text = String::new();
    for (number, unit) in units.iter().enumerate() {
        if number > 0 {
            text.push('\n');
        }
        let specific = if is_mount(unit) { &MOUNT_PROPERTIES[..] } else { &["MainPID"] };
        for name in specific.iter().chain(&COMMON_PROPERTIES).filter(|name| wanted.is_empty() || wanted.contains(name))
        {
            text.extend([name, "=", &property(world, at, unit, name), "\n"]);
        }
    }
    printed(text)
}

/// The value of one of the [`COMMON_PROPERTIES`] or [`MOUNT_PROPERTIES`] of a unit, or of `MainPID`.
fn property<'a>(world: &'a World, at: &NodeName, unit: &'a str, name: &str) -> Cow<'a, str> {
    let if_active = || unit_state(world, at, unit).filter(|unit| unit.active == Active::Active);
    let from_file = || setting(unit_text(world, at, unit)?, name);
    match name {
        "MainPID" => if_active().map_or(0, |unit| unit.pid).to_string().into(),
        "Id" => unit.into(),
        "Description" => match SERVICES.iter().find(|(name, _)| *name == unit) {
            Some((_, description)) => (*description).into(),
            None => from_file().unwrap_or(unit).into(),
        },
        "LoadState" => load_state(world, at, unit).into(),
        "ActiveState" => states(active(world, at, unit), unit).0.into(),
        "SubState" => states(active(world, at, unit), unit).1.into(),
        "FragmentPath" => match unit_file(world, at, unit) {
            Some(_) => format!("{UNIT_FOLDER}{unit}").into(),
            None if has_file(world, at, unit) => format!("/lib/systemd/system/{unit}").into(),
            None => "".into(),
        },
        "UnitFileState" => file_state(world, at, unit).into(),
        // 0 means that the unit is not active, so a unit that starts at boot gets 1.
        "ActiveEnterTimestampMonotonic" => {
            let since_us = |unit: &Unit| unit.since_ms.saturating_sub(world.nodes[at].booted_ms) * 1000 + 1;
            if_active().map_or(0, since_us).to_string().into()
        }
        "NeedDaemonReload" => if is_stale(world, at, unit) { "yes" } else { "no" }.into(),
        _ => from_file().unwrap_or_default().into(),
    }
}
