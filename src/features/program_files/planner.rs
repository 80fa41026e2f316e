//! Plans the files of a resource on each node.

use super::commands::FileOnNode;
use super::state::ResourceFiles;
use crate::desired::resources::files::{FilePresence, ProgramFile};
use crate::desired::{conditions, subjects};
use crate::model::{
    AbsPath, Cause, Condition, Difference, Failure, NodeName, Observed, Place, Sentence, Step, SubjectKind,
    UnknownReason, Verb,
};
use crate::plan::agent_secrets;
use crate::plan::planner::Assessment;

pub(super) fn assess(files: &ResourceFiles<'_>, found: &mut Assessment) {
    for node in files.nodes() {
        // Packages bring owners and directories, and would replace or restore a file.
        let installation = subjects::node(node).step_id(Verb::Install);
        let packages = found.steps.iter().filter(|step| step.id == installation).flat_map(|step| step.provides.clone());
        let of_accounts = found
            .steps
            .iter()
            .filter(|step| step.subject.kind == SubjectKind::Account && step.subject.node.as_ref() == Some(node));
        let of_accounts = of_accounts.flat_map(|step| step.provides.clone());
        let first: Vec<Condition> = packages.chain(of_accounts).collect();
        let ready = Some(conditions::ready_for_files(&files.reader.id, node)).filter(|it| found.is_planned(it));
        let awaits_packages = files
            .entry
            .resource
            .settings()
            .packages()
            .iter()
            .any(|package| found.is_planned(&conditions::package_installed(node, package.as_str())));
        for (path, file, seen) in files.on(node) {
            let (written, may_appear) =
                (conditions::file_written(path.as_str(), node), awaits_packages && file.state == FilePresence::Absent);
            match (obstacle(files, (path, node), file, &seen), seen.known()) {
                (Some(blocked), _) => found.add_step(blocked.provides(written)),
                (None, Some(there)) if there.matches(file) && !may_appear => found.met(written),
                (None, Some(there)) => {
                    let step = change(files, (path, node), file, there).provisional_if(may_appear).provides(written);
                    // The user's files do not wait, because the pull of an image can need them.
                    let is_generated = !files.entry.resource.settings().files().contains_key(path);
                    let ready = ready.iter().filter(|_| is_generated);
                    found.add_step(files.step(step, first.iter().chain(ready).cloned().collect()));
                }
                (None, None) => {}
            }
        }
    }
}

/// The files that no run can write.
pub(super) fn refusals(files: &ResourceFiles<'_>) -> Vec<Step> {
    let on_node = |node| {
        let known = files.on(node).into_iter().filter(|(.., seen)| seen.known().is_some());
        known.filter_map(move |(path, file, seen)| obstacle(files, (path, node), file, &seen))
    };
    files.nodes().into_iter().flat_map(on_node).collect()
}

fn summary((path, node): (&AbsPath, &NodeName), file: &ProgramFile) -> Sentence {
    let action = match (file.state, &file.secret) {
        (FilePresence::Absent, _) => "remove",
        (FilePresence::Present, Some(_)) => "write the secret",
        (FilePresence::Present, None) => "write",
    };
    Sentence::new(format!("{action} {path}")).on(node)
}

fn obstacle(
    files: &ResourceFiles<'_>,
    (path, node): (&AbsPath, &NodeName),
    file: &ProgramFile,
    seen: &Observed<FileOnNode>,
) -> Option<Step> {
    let (subject, summary) = (subjects::file(path.as_str(), node), summary((path, node), file));
    let (cause, because, hint) = match (seen, seen.known()) {
        (_, Some(FileOnNode::Link)) if file.state == FilePresence::Present => {
            (Cause::Refused, format!("{path} is a symbolic link"), "write the path of its target")
        }
        (_, Some(FileOnNode::Other)) => (Cause::Refused, format!("{path} is not a regular file"), "correct the path"),
        (Observed::Unknown(UnknownReason::NoAnswer(_, Failure::Secret(error))), _) => {
            return Some(agent_secrets::unreadable(&subject, &summary, error));
        }
        (Observed::Unknown(why), _) if *why != UnknownReason::NotAsked && files.cx.answers(node) => {
            (Cause::Unknown, why.to_string(), "")
        }
        _ => return None,
    };
    Some(Step::blocked(&subject, Verb::Write, summary, cause, because, hint))
}

fn change(
    files: &ResourceFiles<'_>,
    (path, node): (&AbsPath, &NodeName),
    file: &ProgramFile,
    there: &FileOnNode,
) -> Step {
    let (verb, why) = match file.state {
        FilePresence::Present => (Verb::Write, Difference::file(path.as_str(), *there != FileOnNode::Absent)),
        FilePresence::Absent => (Verb::Remove, Difference::ended(path.as_str(), "present")),
    };
    let verb = if files.has_failed_to_start() { CORRECT } else { verb };
    let (subject, command) = (subjects::file(path.as_str(), node), files.reader.change(path, file, file.on_change));
    let step = Step::run(&subject, verb, summary((path, node), file), Place::On(node.clone()), command).because(why);
    if let FileOnNode::Differs(text) = there { step.replacing(text.clone()) } else { step }
}

/// Changes a file after a failed start. Only the history of a run shows that the file is newer than the failure.
const CORRECT: Verb = Verb::Change;

/// Whether this run changes a file with which the program has failed to start.
pub(super) fn is_correcting(files: &ResourceFiles<'_>, found: &Assessment) -> bool {
    let is_corrected =
        |it: &Condition| found.is_planned(it) || files.cx.intent.ran.contains(&it.subject.step_id(CORRECT));
    files.has_failed_to_start() && files.written().iter().any(is_corrected)
}
