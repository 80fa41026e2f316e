//! Normalizes the output of Corosync, Pacemaker and the scripts for databases.

use bricklayer::model::Command;

use super::{by_line, sorted};

/// Attributes that contain times and durations.
const TIME_ATTRIBUTES: [&str; 9] = [
    "cib-last-written",
    "completed",
    "exec",
    "exec-time",
    "last-failure",
    "last-rc-change",
    "last_updated",
    "queue-time",
    "time",
];
/// The attributes of an operation in the CIB's status section that are compared. The others are hashes, times and
/// counters of the controller.
const OPERATION_ATTRIBUTES: [&str; 8] =
    ["id", "operation_key", "operation", "exit-reason", "on_node", "rc-code", "op-status", "interval"];
/// The attributes of a node's state, in a fixed order: the real order depends on which event came first.
const NODE_STATE_ATTRIBUTES: [&str; 6] = ["id", "uname", "in_ccm", "crmd", "join", "expected"];

/// Normalizes standard output.
pub fn stdout(command: &Command, text: &str) -> String {
    match command.program.name() {
        // If Pacemaker rejects a CIB, `push-cib` prints it.
        "cibadmin" | "push-cib" => {
            let text = sorted(&by_line(text, cib_line), &["lrm_rsc_op"]);
            sorted(&sorted(&text, &["lrm_resource"]), &["lrm", "transient_attributes"])
        }
        "crm_mon" => sorted(&by_line(text, mon_line), &["resource_history"]),
        "check-cib" => with_orphans_sorted(&simulation(text)),
        "corosync-cmapctl" => by_line(text, cmap_line),
        "ip" => by_line(text, interface_line),
        "query-server" => by_line(text, server_line),
        "crm_resource" => without_replies(text),
        _ => text.to_owned(),
    }
}

/// Removes the controller's replies, which `crm_resource --cleanup` prints between its other lines as they arrive.
fn without_replies(text: &str) -> String {
    let is_reply = |line: &str| line.contains("from the controller") || line.starts_with("... got reply");
    text.lines().filter(|line| !is_reply(line)).fold(String::new(), |text, line| text + line + "\n")
}

/// Removes the "Update was older than existing configuration" lines from the standard error of `push-cib`. Their number
/// is random: each means that an attribute changed while the script created its patch.
pub fn stderr(command: &Command, text: &str) -> String {
    let late = |line: &&str| *line == "Call cib_apply_diff failed: Update was older than existing configuration";
    if command.program.name() != "push-cib" {
        return text.to_owned();
    }
    text.lines().filter(|line| !late(line)).fold(String::new(), |text, line| text + line + "\n")
}

/// The column of the command's output that differs in each run, and the placeholder that masks it.
pub fn random_column(command: &Command) -> Option<(usize, &'static str)> {
    match command.program.name() {
        "query-authkey" => Some((0, "DIGEST")),
        "query-database" => Some((3, "IDENTIFIER")),
        _ => None,
    }
}

/// Normalizes the output of `crm_simulate`. Removes the temporary file name and, except for fencing, the steps of the
/// transition: their order depends on hash tables.
fn simulation(text: &str) -> String {
    let mut within = false;
    let kept = text.lines().filter(|line| {
        let word = line.trim();
        within = (within || word == "<transition>") && word != "</transition>";
        !within || word == "<transition>" || word.starts_with("<fencing_action ")
    });
    let named = |line: &str| {
        map_attributes(line, |name, value| match name {
            "request" => value.split_once(" --xml-file=").map(|(program, _)| program.to_owned()),
            _ => None,
        })
    };
    let text = kept.fold(String::new(), |text, line| text + &named(line) + "\n");
    text.replace("  <transition>\n  </transition>\n", "  <transition/>\n")
}

/// Sorts the resources and actions of a simulation with orphans, which run but are no longer configured. Pacemaker lists
/// them in the order in which their probes ended. Configured resources have a fixed order, which is compared.
fn with_orphans_sorted(text: &str) -> String {
    if text.contains(r#" orphaned="true""#) { sorted(text, &["resource", "rsc_action"]) } else { text.to_owned() }
}

fn cib_line(line: &str) -> String {
    let refreshed = line.contains(" name=\"last-lrm-refresh\" ");
    let line = map_attributes(line, |name, value| match name {
        "value" if refreshed => Some("TIME".to_owned()),
        "num_updates" => Some("NUMBER".to_owned()),
        _ => mask_time(name, value),
    });
    match line.trim_start().split(' ').next() {
        Some("<lrm_rsc_op") => keep_attributes(&line, &OPERATION_ATTRIBUTES),
        Some("<node_state") => keep_attributes(&line, &NODE_STATE_ATTRIBUTES),
        _ => line,
    }
}

fn mon_line(line: &str) -> String {
    let failure = line.trim_start().starts_with("<failure ");
    let last_change = line.trim_start().starts_with("<last_change ");
    map_attributes(line, |name, value| match name {
        "call" if value != "-1" => Some("CALL".to_owned()),
        "queued" if failure => Some("TIME".to_owned()),
        // When a node joins, Pacemaker sometimes records the copying of the CIB as the last change.
        "user" | "client" if last_change => Some("ANY".to_owned()),
        // The client that requested the fencing ends with its PID.
        "client" => value.rsplit_once('.').map(|(client, _)| format!("{client}.PID")),
        _ => mask_time(name, value),
    })
}

fn mask_time(name: &str, value: &str) -> Option<String> {
    (TIME_ATTRIBUTES.contains(&name) && !value.is_empty()).then(|| "TIME".to_owned())
}

/// Masks message counters and the machine-specific Unix group ID in a line of `corosync-cmapctl` output.
fn cmap_line(line: &str) -> String {
    match line.split_once(" (").and_then(|(key, rest)| Some((key, rest.split_once(" = ")?.0))) {
        Some((key, kind)) if matches!(key.rsplit('.').next(), Some("rx" | "tx")) => format!("{key} ({kind} = COUNT"),
        Some((key, _)) if key.starts_with("uidgid.gid.") => line.replace(key, "uidgid.gid.GID"),
        _ => line.to_owned(),
    }
}

/// Masks the machine-specific interface index and name in a line of `ip address` output.
fn interface_line(line: &str) -> String {
    let mut words = line.splitn(3, ' ').skip(1);
    match (words.next(), words.next()) {
        (Some(name), Some(rest)) => format!("N: INTERFACE {}", rest.replace(name, "INTERFACE")),
        _ => line.to_owned(),
    }
}

/// Masks the UID and GID of the database server's user, which differ between machines.
fn server_line(line: &str) -> String {
    match line.split_once('\t') {
        Some(("user", ids)) if ids != "-" => "user\tUID:GID".to_owned(),
        _ => line.to_owned(),
    }
}

/// Replaces the values of an element's attributes where `change` returns a new one.
fn map_attributes(line: &str, change: impl Fn(&str, &str) -> Option<String>) -> String {
    let mut result = String::new();
    let mut rest = line;
    while let Some((before, after)) = rest.split_once("=\"") {
        let name = before.rsplit(' ').next().unwrap_or(before);
        let (value, after) = after.split_once('"').unwrap_or((after, ""));
        let value = change(name, value).unwrap_or_else(|| value.to_owned());
        result += &[before, "=\"", &value, "\""].concat();
        rest = after;
    }
    result + rest
}

/// Keeps only these attributes of an element, in this order.
fn keep_attributes(line: &str, names: &[&str]) -> String {
    let value = |name: &&str| {
        let (_, rest) = line.split_once(&format!(" {name}=\""))?;
        Some(format!(" {name}=\"{}\"", rest.split('"').next()?))
    };
    let (head, _) = line.trim_start().split_once(' ').unwrap_or((line, ""));
    let indent = &line[..line.len() - line.trim_start().len()];
    let end = if line.ends_with("/>") { "/>" } else { ">" };
    format!("{indent}{head}{}{end}", names.iter().filter_map(value).collect::<String>())
}

#[test]
fn the_order_of_resources_matters_unless_they_are_orphans() {
    let normalized = |orphaned: bool, ids: [&str; 2]| {
        let resources = ids.map(|id| format!("<resource id=\"{id}\" orphaned=\"{orphaned}\">\n<node/>\n</resource>\n"));
        let actions = ids.map(|id| format!("<rsc_action action=\"stop\" resource=\"{id}\"/>\n"));
        with_orphans_sorted(&format!("{}<actions>\n{}</actions>\n", resources.concat(), actions.concat()))
    };
    assert_eq!(normalized(true, ["ip", "mount"]), normalized(true, ["mount", "ip"]));
    assert_ne!(normalized(true, ["ip", "mount"]), normalized(true, ["ip", "postgresql"]));
    assert_ne!(normalized(false, ["ip", "mount"]), normalized(false, ["mount", "ip"]));
}
