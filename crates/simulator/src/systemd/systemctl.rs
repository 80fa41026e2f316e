//! Simulates `systemctl` of systemd 252.

use std::borrow::Cow;

use super::jobs::run_job;
use super::names::is_mount;
use super::state::{Active, Unit};
use super::units::{
    UNIT_FOLDER, active, has_file, is_in_fstab, is_stale, load_state, setting, text_on_disk, unit_file, unit_state,
    unit_text,
};
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

/// The service units in packages, with their descriptions.
const SERVICES: [(&str, &str); 7] = [
    ("corosync-qdevice.service", "Corosync Qdevice daemon"),
    ("corosync-qnetd.service", "Corosync Qdevice Network daemon"),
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
const NO_INSTALL: &str = "The unit files have no installation config (WantedBy=, RequiredBy=, Also=,\nAlias= settings in \
    the [Install] section, and DefaultInstance= for template\nunits). This means they are not meant to be enabled using \
    systemctl.\n";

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

fn full_name(unit: &str) -> String {
    let suffixes = [".service", ".mount", ".target", ".timer", ".socket", ".path"];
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
