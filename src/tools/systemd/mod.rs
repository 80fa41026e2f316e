//! Reads and changes systemd units, and writes mount units.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::{MARK, node, succeeded};
use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, script};

const REPLACE_MOUNT: Script = script!("replace-mount", "../node/put.sh", "replace-mount.sh");
const REMOVE_MOUNT: Script = script!("remove-mount", "remove-mount.sh");

const PROGRAM: &str = "systemctl";

/// The states of a unit file that need no `systemctl enable`, because the unit starts at boot or cannot be enabled
/// (systemctl(1), `is-enabled`). `enabled-runtime` is not in this list, because a reboot resets it.
const STARTED_AT_BOOT: &[&str] = &["enabled", "alias", "static", "indirect", "generated"];

/// The state of a unit as reported by `systemctl show`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unit {
    /// Whether systemd has found and read the unit file.
    pub loaded: bool,
    /// The unit's `ActiveState`, such as `active`, `inactive`, `failed` or `activating`.
    pub active_state: String,
    /// Whether the unit starts at boot.
    pub enabled: bool,
    /// Whether the unit file has changed since systemd read it.
    pub needs_reload: bool,
    /// When the unit became active, in microseconds since the node booted.
    pub active_since_us: u64,
}

impl Unit {
    #[must_use]
    pub fn active(&self) -> bool {
        self.active_state == "active"
    }

    /// For how many seconds the unit has been active, if the node has been up for `uptime` seconds.
    #[must_use]
    pub fn active_for(&self, uptime: f64) -> f64 {
        #[expect(clippy::cast_precision_loss, reason = "microseconds since boot stay far below 2^52")]
        let since = self.active_since_us as f64 / 1e6;
        uptime - since
    }
}

/// The state of each unit, by full name such as `corosync.service`.
pub fn units<'a>(units: impl IntoIterator<Item = &'a str>) -> Query<BTreeMap<String, Unit>> {
    let properties = "--property=Id,LoadState,ActiveState,UnitFileState,NeedDaemonReload,ActiveEnterTimestampMonotonic";
    let args = ["show", properties].into_iter().chain(units);
    Query { command: Command::reads(Program::Tool(PROGRAM), args), read: read_units }
}

fn read_units(output: &Output) -> Result<BTreeMap<String, Unit>, ReadError> {
    succeeded(output, "systemd")?;
    // Units are separated by an empty line.
    output.stdout.split("\n\n").filter(|block| !block.trim().is_empty()).map(read_unit).collect()
}

fn read_unit(block: &str) -> Result<(String, Unit), ReadError> {
    let properties: BTreeMap<&str, &str> = block.lines().filter_map(|line| line.split_once('=')).collect();
    let get =
        |key: &str| properties.get(key).copied().ok_or_else(|| ReadError::Garbled(format!("a unit without `{key}`")));
    let unit = Unit {
        loaded: get("LoadState")? == "loaded",
        active_state: get("ActiveState")?.to_owned(),
        enabled: STARTED_AT_BOOT.contains(&get("UnitFileState")?),
        needs_reload: get("NeedDaemonReload")? == "yes",
        active_since_us: get("ActiveEnterTimestampMonotonic")?.parse().unwrap_or(0),
    };
    Ok((get("Id")?.to_owned(), unit))
}

/// A unit that Pacemaker starts, so that nothing else may.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ManagedUnit {
    pub exists: bool,
    pub starts_at_boot: bool,
}

/// `name` can also be an alias, or the name of an init script.
#[must_use]
pub fn managed_unit(name: &str) -> Query<ManagedUnit> {
    fn read(output: &Output) -> Result<ManagedUnit, ReadError> {
        succeeded(output, "systemd")?;
        let get = |key: &str| output.stdout.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
        let state = get("LoadState").ok_or_else(|| ReadError::Garbled("a unit without `LoadState`".to_owned()))?;
        let starts_at_boot = match get("UnitFileState") {
            Some("enabled") => true,
            // systemd generates the unit of an init script, and links it if a runlevel has the script.
            Some("generated") => get("WantedBy").is_some_and(|targets| !targets.is_empty()),
            _ => false,
        };
        Ok(ManagedUnit { exists: state == "loaded", starts_at_boot })
    }
    let args = ["show", "--property=LoadState,UnitFileState,WantedBy", "--", name];
    Query { command: Command::reads(Program::Tool(PROGRAM), args), read }
}

/// Starts a unit now and at every boot.
#[must_use]
pub fn enable_now(unit: &str) -> Command {
    systemctl(&["enable", "--now"], &[unit])
}

/// Starts units now and at every boot, in a single transaction.
#[must_use]
pub fn enable_all_now(units: &[&str]) -> Command {
    systemctl(&["enable", "--now"], units)
}

/// Starts units at every boot, but not now. This also reloads the unit files.
#[must_use]
pub fn enable(units: &[&str]) -> Command {
    systemctl(&["enable"], units)
}

/// Disables units, so that they no longer start at boot. Running units keep running.
#[must_use]
pub fn disable(units: &[&str]) -> Command {
    systemctl(&["disable"], units)
}

#[must_use]
pub fn start(units: &[&str]) -> Command {
    systemctl(&["start"], units)
}

#[must_use]
pub fn stop(units: &[&str]) -> Command {
    systemctl(&["stop"], units)
}

#[must_use]
pub fn restart(units: &[&str]) -> Command {
    systemctl(&["restart"], units)
}

/// Reloads all unit files.
#[must_use]
pub fn reload() -> Command {
    systemctl(&["daemon-reload"], &[])
}

/// Stops a unit and no longer starts it at boot.
#[must_use]
pub fn disable_now(unit: &str) -> Command {
    systemctl(&["disable", "--now"], &[unit])
}

/// Like [`disable_now`], in a single transaction.
#[must_use]
pub fn disable_all_now(units: &[&str]) -> Command {
    systemctl(&["disable", "--now"], units)
}

/// Unmounts `path`, and removes its unit.
#[must_use]
pub fn remove_mount(path: &AbsPath) -> Command {
    Command::changes(Program::Script(REMOVE_MOUNT), [mount_unit_name(path), mount_unit_file(path)])
}

fn systemctl(subcommand: &[&str], units: &[&str]) -> Command {
    Command::changes(Program::Tool(PROGRAM), subcommand.iter().chain(units).copied())
}

/// A mount unit. The first line of its file marks it as managed by bricklayer and names its owner.
pub struct MountUnit<'a> {
    /// The object named in the file's `# bricklayer:` header comment, such as `mount gldata00 of cluster01`.
    pub owner: &'a str,
    /// The device or the volume to mount.
    pub what: &'a str,
    /// The mount point.
    pub path: &'a AbsPath,
    pub fstype: &'a str,
    pub options: &'a [String],
    /// The units that start only after the mount.
    pub before: &'a [&'a str],
    /// The units that start before the mount.
    pub after: &'a [&'a str],
}

impl MountUnit<'_> {
    /// The text of the unit file, see systemd.mount(5).
    #[must_use]
    pub fn text(&self) -> String {
        let Self { owner, what, path, fstype, options, before, after } = self;
        let before = before.iter().map(|unit| format!("Before={unit}\n"));
        let order: String = before.chain(after.iter().map(|unit| format!("Wants={unit}\nAfter={unit}\n"))).collect();
        let options = Some(options.join(",")).filter(|it| !it.is_empty());
        format!(
            include_str!("unit.mount"),
            owner = owner,
            what = what,
            path = path,
            order = order,
            source = escape_percent(what),
            fstype = fstype,
            options = options.map_or_else(String::new, |it| format!("Options={}\n", escape_percent(&it))),
        )
    }
}

/// Escapes `%`, which starts a specifier in a unit file.
fn escape_percent(text: &str) -> String {
    text.replace('%', "%%")
}

/// The name of the mount unit for `path` (systemd-escape(1), `--path --suffix=mount`).
#[must_use]
pub fn mount_unit_name(path: &AbsPath) -> String {
    let mut name = String::new();
    for (index, byte) in path.as_str()[1..].bytes().enumerate() {
        match byte {
            b'/' => name.push('-'),
            b'.' if index == 0 => name.push_str("\\x2e"),
            byte if byte.is_ascii_alphanumeric() || b":_.".contains(&byte) => name.push(char::from(byte)),
            byte => {
                let _ = write!(name, "\\x{byte:02x}");
            }
        }
    }
    name + ".mount"
}

#[must_use]
pub fn mount_unit_file(path: &AbsPath) -> String {
    format!("/etc/systemd/system/{}", mount_unit_name(path))
}

/// The text of the mount unit for `path`, or `None` if the file does not exist.
#[must_use]
pub fn mount_unit(path: &AbsPath) -> Query<Option<String>> {
    node::text_of(&mount_unit_file(path))
}

/// A mount unit that bricklayer wrote. The fields are those of [`MountUnit`].
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct OwnMount {
    pub owner: String,
    pub what: String,
    pub path: String,
}

/// Finds all mount units that bricklayer wrote, including those that are no longer in the spec.
#[must_use]
pub fn own_mounts() -> Query<Vec<OwnMount>> {
    let mark = format!("^{MARK} ");
    let args = ["-rhs", "--include=*.mount", "-e", &mark, "-e", "^What=", "-e", "^Where=", "/etc/systemd/system"];
    Query { command: Command::reads(Program::Tool("grep"), args), read: read_own_mounts }
}

fn read_own_mounts(output: &Output) -> Result<Vec<OwnMount>, ReadError> {
    // Exit status 1 means that nothing was found.
    if output.status != 1 {
        succeeded(output, "grep")?;
    }
    let mut found: Vec<OwnMount> = Vec::new();
    for line in output.stdout.lines() {
        if let Some(owner) = line.strip_prefix(MARK) {
            found.push(OwnMount { owner: owner.trim().to_owned(), ..OwnMount::default() });
            continue;
        }
        // The files are printed one after another. The mark is the first line of bricklayer's files, so the next
        // `What=` and `Where=` belong to the same file. All further ones are from other files.
        let Some(last) = found.last_mut() else { continue };
        match line.split_once('=') {
            Some(("What", what)) if last.what.is_empty() => what.clone_into(&mut last.what),
            Some(("Where", path)) if last.path.is_empty() => path.clone_into(&mut last.path),
            _ => {}
        }
    }
    Ok(found)
}

/// Unmounts the old file system, replaces the mount unit for `path` and mounts the new one.
#[must_use]
pub fn replace_mount(path: &AbsPath, text: &str) -> Command {
    let args = [mount_unit_name(path), mount_unit_file(path), "0644".to_owned()];
    Command::changes(Program::Script(REPLACE_MOUNT), args).with_input(text)
}

#[must_use]
pub fn remove_mount_unit(path: &AbsPath) -> Command {
    Command::changes(Program::Script(crate::tools::node::REMOVE_FILE), [mount_unit_file(path)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mount_unit_names_are_escaped_like_systemd_escape_does() {
        let name = |path: &str| mount_unit_name(&AbsPath::new(path).unwrap());
        assert_eq!(name("/gldata00"), "gldata00.mount");
        assert_eq!(name("/srv/gl-data/x_y"), "srv-gl\\x2ddata-x_y.mount");
        assert_eq!(name("/.hidden/a.b"), "\\x2ehidden-a.b.mount");
        assert_eq!(name("/a/@b+c=d"), "a-\\x40b\\x2bc\\x3dd.mount");
    }

    #[test]
    fn only_mount_units_with_the_mark_count_as_written_by_bricklayer() {
        let text = "What=/dev/sdb\nWhere=/home\n# bricklayer: mount gl of cluster c1\nWhat=localhost:/data\nWhere=/gl\n\
                    What=/dev/sdc\nWhere=/srv\n";
        let read =
            |status, text: &str| read_own_mounts(&Output { status, stdout: text.to_owned(), ..Output::default() });
        let own =
            OwnMount { owner: "mount gl of cluster c1".into(), what: "localhost:/data".into(), path: "/gl".into() };
        assert_eq!(read(0, text), Ok(vec![own]));
        assert_eq!(read(1, ""), Ok(Vec::new()));
    }

    #[test]
    fn parses_two_units_of_which_one_does_not_exist() {
        let block = |id: &str, load: &str, active: &str| {
            format!(
                "Id={id}\nLoadState={load}\nActiveState={active}\nUnitFileState=enabled\n\
                 NeedDaemonReload=no\nActiveEnterTimestampMonotonic=12\n"
            )
        };
        let stdout = block("a.service", "loaded", "active") + "\n" + &block("b.service", "not-found", "inactive");
        let units = read_units(&Output { stdout, ..Output::default() }).unwrap();
        assert!(units["a.service"].active() && units["a.service"].active_since_us == 12);
        assert!(!units["b.service"].loaded);
    }
}
