//! The words for each cause, and the action that helps. They need no knowledge of GlusterFS or Pacemaker.

use crate::effect::list;
use crate::picture::{Fault, NodeFault, Picture, Problem};
use crate::result::{Remedy, RemedyCommand};

pub(crate) struct Advice {
    /// Details follow a colon. The subject of a message leaves them out.
    pub(crate) cause: String,
    pub(crate) remedy: Option<Remedy>,
}

impl Advice {
    /// The first of the problems decides. The others add their names.
    pub(crate) fn of(picture: &Picture, alike: &[Problem]) -> Self {
        let Problem { fault, text, .. } = &alike[0];
        let names = Names::of(alike);
        let Names { all, is, .. } = &names;
        let run = |advice: &str, words: &str| Some(bricklayer(picture, advice, words));
        let (cause, remedy) = match fault {
            Fault::NotSetUp => ("the cluster is not set up".to_owned(), run("set it up", "apply")),
            Fault::Stopped { cause, command } => (cause.clone(), run("when the work is done, start it again", command)),
            Fault::Node { node, state } => return of_nodes(picture, node, *state, &names),
            Fault::NoQuorum => (
                "too few servers are in contact with each other".to_owned(),
                physical("check the power of all servers, and the network between them".to_owned()),
            ),
            Fault::NoWitness { host } => (
                format!("the witness at {host} does not answer"),
                run(
                    "check the power and the network of that computer, and reboot no server until it is back; \
                     only if you have replaced it, set the new one up",
                    "apply",
                ),
            ),
            Fault::NoManager => ("the cluster software is not running".to_owned(), run("start it", "apply")),
            Fault::Failed { service, reason } => (
                format!("service {service} has failed: {reason}"),
                run("repair that, and start the service again", &format!("service enable {service}")),
            ),
            Fault::Crashed { service, reason } => (
                format!("service {service} had a failure: {reason}"),
                run("look for the reason in its log", &format!("service logs {service}")),
            ),
            Fault::Unresponsive { service, reason } => (
                format!("service {service} does not answer: {reason}"),
                run("look for the reason in its log", &format!("service logs {service}")),
            ),
            Fault::Waiting { .. } => {
                (format!("{all} {is} not started yet"), run("if that lasts for minutes, see what is missing", "plan"))
            }
            Fault::Moved { .. } => (text.clone(), run("see what has happened", "status --history")),
            Fault::StorageFull { volume, free, key } => {
                let key = key.as_deref().unwrap_or("its `storage` or `size`");
                let advice = format!("free some space in it, or raise {key} in {} and apply that", picture.spec_file);
                (format!("the storage of {} {}", users(picture, [volume]), room(fault, *free)), run(&advice, "apply"))
            }
            Fault::DiskFull { node, path, free } => (
                format!("the disk with {path} on {node} {}", room(fault, *free)),
                on_node(
                    node,
                    "enlarge it, or see what takes the room",
                    format!("du -hxd 3 {} | sort -h | tail", quoted(path)),
                ),
            ),
            Fault::DiskFailing { node, error } => (
                format!("a disk of {node} is failing: {error}"),
                on_node(
                    node,
                    "replace the disk if its errors repeat; list them",
                    "dmesg -T -l err,crit | tail".to_owned(),
                ),
            ),
            Fault::BrickDown { node, .. } => (
                format!("a copy of the data of {} is offline on {node}", users(picture, volumes(alike))),
                run("bring that copy online again; the command lists its changes, and asks first", "apply"),
            ),
            Fault::Stale { volume } => (
                format!("a copy of the data of {} is out of date", users(picture, volumes(alike))),
                run("let it catch up, or see what prevents that", &format!("volume heal {volume}")),
            ),
            Fault::Resync { volume } => (
                format!("a copy of the data of {} is catching up: {text}", users(picture, [volume])),
                run("keep all servers on, and wait for the end", &format!("volume heal {volume}")),
            ),
            Fault::BackupFails { backup, reason } => (
                if names.is_one {
                    format!("backup {all} fails: {reason}")
                } else {
                    format!("the backups {all} fail: {reason}")
                },
                run("repair that, and repeat the backup", &format!("backup run {backup}")),
            ),
            Fault::Drift { cause, .. } => (cause.clone(), run("repair that", "apply")),
            Fault::Symptom { .. } | Fault::Unwritable { .. } => (text.clone(), run("see what is missing", "plan")),
            Fault::Removed | Fault::Outage { .. } | Fault::BackupSymptom { .. } | Fault::Other => (text.clone(), None),
        };
        Self { cause, remedy }
    }

    /// For a problem that is not the first one.
    pub(crate) fn sentence(self) -> String {
        let Some(Remedy { advice, command }) = self.remedy else { return self.cause };
        let command = command.map(|RemedyCommand { line, node }| match node {
            Some(node) => format!(": `{line}` on {node}"),
            None => format!(": `{line}`"),
        });
        format!("{}; {advice}{}", self.cause, command.unwrap_or_default())
    }
}

fn of_nodes(picture: &Picture, first: &str, state: NodeFault, names: &Names) -> Advice {
    let Names { all, is, has, it, is_one } = names;
    let (does, it_is, its) = if *is_one { ("does", "it is", "its") } else { ("do", "they are", "their") };
    let run = |advice: String, words: &str| Some(bricklayer(picture, &advice, words));
    let check = format!("check the power and the network of {all}");
    let (cause, remedy) = match state {
        NodeFault::Replaced => (
            format!("{all} is a new machine, and not yet part of the cluster"),
            run("add it, and copy the data to it".to_owned(), &format!("node replace {first}")),
        ),
        NodeFault::Awaited => (
            format!("{all} {has} not come back, and may have the newest data"),
            run(
                format!(
                    "switch {all} on, and check the network; only if {it_is} dead, unplug {its} power, and go on without \
                     {it}; the command shows which changes you could lose, and asks first"
                ),
                "cluster recover",
            ),
        ),
        NodeFault::Unfenced => (
            format!("{all} does not answer, and is not known to be off"),
            run(
                format!("{check}; only if it does not come back, unplug its power, and confirm that it is off"),
                &format!("node confirm-off {first}"),
            ),
        ),
        NodeFault::Drained => (
            format!("{all} is drained for maintenance"),
            run("when the work is done and it is on, bring it back".to_owned(), &format!("node resume {first}")),
        ),
        NodeFault::Lost => (format!("{all} {is} off or disconnected"), physical(check)),
        NodeFault::Outside => (
            format!("{all} {is} switched on, but not in the cluster"),
            run(
                "after a boot, wait a minute; otherwise, check the network, and start what is missing".to_owned(),
                "apply",
            ),
        ),
        NodeFault::Fenced => (
            format!("{all} {has} failed, and the cluster has reset {it}"),
            run("see what has happened".to_owned(), "status --history"),
        ),
        NodeFault::Silent => (
            format!("{all} {does} not answer"),
            run(format!("{check}; if you find no fault, see why the login fails"), "plan"),
        ),
    };
    Advice { cause, remedy }
}

/// The nodes, services or backups that share a cause, and the words that depend on their number.
struct Names {
    all: String,
    is_one: bool,
    is: &'static str,
    has: &'static str,
    it: &'static str,
}

impl Names {
    fn of(alike: &[Problem]) -> Self {
        let names = alike.iter().filter_map(|it| match &it.fault {
            Fault::Node { node: name, .. }
            | Fault::Waiting { service: name }
            | Fault::BackupFails { backup: name, .. } => Some(name.as_str()),
            _ => None,
        });
        let names: Vec<&str> = names.collect();
        let is_one = names.iter().all(|name| *name == names[0]);
        let (is, has, it) = if is_one { ("is", "has", "it") } else { ("are", "have", "them") };
        Self { all: list(names), is_one, is, has, it }
    }
}

fn volumes(alike: &[Problem]) -> impl Iterator<Item = &String> {
    alike.iter().filter_map(|it| match &it.fault {
        Fault::Stale { volume } | Fault::BrickDown { volume, .. } => Some(volume),
        _ => None,
    })
}

/// Users know the names of their services better than those of the volumes.
fn users<'a>(picture: &Picture, volumes: impl IntoIterator<Item = &'a String>) -> String {
    let name = |volume: &String| {
        let mut users = picture.workloads.iter().filter(|it| it.volumes.contains(volume));
        match (users.next(), users.next()) {
            (Some(only), None) if only.volumes.len() == 1 => only.name.clone(),
            _ => format!("volume {volume}"),
        }
    };
    list(volumes.into_iter().map(name).collect::<Vec<_>>().iter().map(String::as_str))
}

fn room(fault: &Fault, free: u64) -> String {
    match free >> 20 {
        _ if fault.is_full() => "is full".to_owned(),
        mebibytes @ ..10_240 => format!("is nearly full: {mebibytes} MiB are free"),
        mebibytes => format!("is nearly full: {} GiB are free", mebibytes >> 10),
    }
}

fn quoted(path: &str) -> String {
    let is_plain = path.chars().all(|c| c.is_alphanumeric() || "/._-+@".contains(c));
    if is_plain { path.to_owned() } else { format!("'{}'", path.replace('\'', r"'\''")) }
}

fn bricklayer(picture: &Picture, advice: &str, words: &str) -> Remedy {
    let command = RemedyCommand { line: format!("bricklayer {words}{}", picture.arguments), node: None };
    Remedy { advice: advice.to_owned(), command: Some(command) }
}

#[expect(clippy::unnecessary_wraps, reason = "most causes have a remedy")]
fn on_node(node: &str, advice: &str, line: String) -> Option<Remedy> {
    Some(Remedy { advice: advice.to_owned(), command: Some(RemedyCommand { line, node: Some(node.to_owned()) }) })
}

#[expect(clippy::unnecessary_wraps, reason = "most causes have a remedy")]
fn physical(advice: String) -> Option<Remedy> {
    Some(Remedy { advice, command: None })
}
