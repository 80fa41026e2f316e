//! Tests a new cluster configuration with Pacemaker's own simulation, and applies it.

use super::{Cib, DEADLINE, check_status};
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::xml::{self, Element};

/// Checks a new cluster configuration with `crm_verify` and `crm_simulate`, without applying it.
const CHECK_CIB: Script = script!("check-cib", "candidate.sh", "check-cib.sh");
/// Applies a new cluster configuration, unless the CIB has changed since it was planned.
const PUSH_CIB: Script = script!("push-cib", "candidate.sh", "push-cib.sh");

/// The result of a dry run with `crm_verify` and `crm_simulate`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DryRun {
    /// The `admin_epoch` and the `epoch` of the CIB on which the dry run was based.
    pub epochs: (u64, u64),
    /// The errors from `crm_verify`. The list is empty if the configuration is valid.
    pub errors: Vec<String>,
    /// What Pacemaker would do after the change.
    pub actions: Vec<PredictedAction>,
}

/// An action that Pacemaker would take.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PredictedAction {
    pub verb: ActionKind,
    /// The ID of the resource, or the name of the node to fence.
    pub object: String,
    /// The node of the resource. For a move, this is the old node.
    pub node: Option<String>,
    /// For a move, the new node.
    pub to: Option<String>,
}

/// What Pacemaker would do to a resource or a node, according to `crm_simulate`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ActionKind {
    Start,
    Stop,
    Move,
    /// Stops a resource and starts it again on the same node.
    Restart,
    Fence,
}

/// Tests a new CIB `configuration` with `crm_verify` and `crm_simulate`, without applying it.
#[must_use]
pub fn dry_run(configuration: &str) -> Query<DryRun> {
    let command = Command::reads(Program::Script(CHECK_CIB), [""; 0]).within(DEADLINE * 2);
    Query { command: command.with_input(configuration), read }
}

impl Cib {
    /// Applies the configuration `new`. This fails if somebody else has changed the CIB since it was read.
    #[must_use]
    pub fn push(&self, new: &Element) -> Command {
        push(&self.leaving.added_to(&self.configuration, new).to_string(), (self.admin_epoch, self.epoch))
    }

    /// Deletes the [`leaving`](Self::leaving) resources, which must have stopped.
    #[must_use]
    pub fn delete_leaving(&self) -> Command {
        push(&self.configuration.to_string(), (self.admin_epoch, self.epoch))
    }
}

/// The command of a step that is planned again once Pacemaker runs. No CIB accepts it.
#[must_use]
pub fn provisional_push(configuration: &str) -> Command {
    push(configuration, (0, 0))
}

fn push(configuration: &str, (admin_epoch, epoch): (u64, u64)) -> Command {
    let args = [admin_epoch.to_string(), epoch.to_string()];
    Command::changes(Program::Script(PUSH_CIB), args).within(DEADLINE * 3).with_input(configuration)
}

fn read(output: &Output) -> Result<DryRun, ReadError> {
    check_status(output)?;
    let garbled = || ReadError::Garbled(output.stdout.lines().next().unwrap_or("no output").to_owned());
    let (head, rest) = output.stdout.split_once('\n').ok_or_else(garbled)?;
    let numbers: Vec<u64> = head.split('\t').map(|n| n.parse().map_err(|_| garbled())).collect::<Result<_, _>>()?;
    let [admin_epoch, epoch, verify_status, simulate_status] = numbers[..] else { return Err(garbled()) };
    let (messages, simulation) = rest.split_once("--\n").ok_or_else(garbled)?;
    let mut errors: Vec<String> = Vec::new();
    if verify_status != 0 {
        errors.extend(messages.lines().filter_map(|line| line.strip_prefix("! ")).map(str::to_owned));
        if errors.is_empty() {
            errors.push(format!("crm_verify failed with exit status {verify_status}"));
        }
    }
    let actions = if verify_status == 0 && simulate_status == 0 { actions(simulation)? } else { Vec::new() };
    if verify_status == 0 && simulate_status != 0 {
        return Err(ReadError::Refused(format!("crm_simulate failed with exit status {simulate_status}")));
    }
    Ok(DryRun { epochs: (admin_epoch, epoch), errors, actions })
}

/// Parses the actions in the output of `crm_simulate`: those in its summary, and the fencing in its transition.
fn actions(simulation: &str) -> Result<Vec<PredictedAction>, ReadError> {
    let document = xml::parse(simulation).map_err(ReadError::Garbled)?;
    let mut found = Vec::new();
    for node in document.descendants() {
        let named = |name: &str| node.attribute(name).map(str::to_owned);
        match node.tag_name().name() {
            "rsc_action" => {
                let verb = match node.attribute("action") {
                    // A start is blocked while a resource that must start first is stopped.
                    Some("start") if node.attribute("blocked") != Some("true") => ActionKind::Start,
                    Some("stop") => ActionKind::Stop,
                    Some("move" | "migrate") => ActionKind::Move,
                    Some("restart" | "reload" | "demote" | "re-promote") => ActionKind::Restart,
                    // A promotion interrupts nothing, and a failed resource is recovered without the change, too.
                    _ => continue,
                };
                let on = named("node").or_else(|| named("source"));
                found.push(PredictedAction {
                    verb,
                    object: named("resource").unwrap_or_default(),
                    node: on,
                    to: named("dest"),
                });
            }
            "node_action" if matches!(node.attribute("action"), Some("fence" | "reboot" | "off")) => {
                let object = named("node").unwrap_or_default();
                found.push(PredictedAction { verb: ActionKind::Fence, object, node: None, to: None });
            }
            "fencing_action" => {
                let object = named("target").or_else(|| named("node")).unwrap_or_default();
                found.push(PredictedAction { verb: ActionKind::Fence, object, node: None, to: None });
            }
            _ => {}
        }
    }
    found.sort();
    found.dedup();
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(stdout: &str) -> Output {
        Output { stdout: stdout.to_owned(), ..Output::default() }
    }

    #[test]
    fn parses_the_epochs_and_the_actions_of_a_dry_run() {
        let simulation = "<pacemaker-result><actions><rsc_action action=\"move\" resource=\"s-ip\" source=\"n1\" dest=\"n2\"/>\
            <rsc_action action=\"start\" resource=\"s-pg\" node=\"n2\"/></actions>\
            <transition><rsc_action resource=\"s-ip\" op=\"monitor\" node=\"n2\"/></transition></pacemaker-result>";
        let dry_run = read(&output(&format!("0\t17\t0\t0\n--\n{simulation}"))).unwrap();
        assert_eq!(dry_run.epochs, (0, 17));
        let actions: Vec<_> = dry_run.actions.iter().map(|a| (a.verb, a.object.as_str(), a.to.as_deref())).collect();
        assert_eq!(actions, [(ActionKind::Start, "s-pg", None), (ActionKind::Move, "s-ip", Some("n2"))]);
    }

    #[test]
    fn migrations_and_demotions_of_unmanaged_resources_are_predicted() {
        let simulation = r#"<actions><rsc_action action="migrate"/><rsc_action action="demote"/></actions>"#;
        let verbs: Vec<_> = actions(simulation).unwrap().iter().map(|action| action.verb).collect();
        assert_eq!(verbs, [ActionKind::Move, ActionKind::Restart]);
    }

    #[test]
    fn the_result_of_a_dry_run_has_the_messages_of_crm_verify() {
        let dry_run = read(&output("0\t3\t78\t78\n! no such id\n--\n")).unwrap();
        assert_eq!(dry_run.errors, ["no such id"]);
    }
}
