//! What users notice, and how bad that is.

use crate::picture::{Activity, Fault, Picture, Workload};
use crate::result::{Experience, Impact};

/// A longer list ends with the number of the other names.
const LONGEST_LIST: usize = 4;

pub(crate) fn of(picture: &Picture) -> (Impact, String) {
    use Experience::{Down, ReadOnly, Running, Stopped, Unknown};

    let has = |wanted: &Fault| picture.problems.iter().any(|it| it.fault == *wanted);
    if has(&Fault::NotSetUp) || has(&Fault::Removed) {
        let effect = if has(&Fault::Removed) { "the cluster is out of use" } else { "nothing is running yet" };
        return (Impact::Stopped, effect.to_owned());
    }
    let with = |wanted| picture.workloads.iter().filter(|it| experience(picture, it) == wanted).collect::<Vec<_>>();
    let any = |wanted| !with(wanted).is_empty();
    let is_stopped = picture.problems.iter().any(|it| matches!(it.fault, Fault::Stopped { .. })) && !any(Running);
    let severity = if any(Down) || any(ReadOnly) {
        Impact::Down
    } else if any(Unknown) {
        Impact::Unknown
    } else if is_stopped {
        Impact::Stopped
    } else if picture.problems.iter().any(|it| !it.is_doubt) {
        Impact::AtRisk
    } else if !picture.problems.is_empty() {
        Impact::Unknown
    } else if any(Stopped) {
        Impact::Stopped
    } else {
        Impact::Healthy
    };
    let clause = |experience| {
        let workloads = with(experience);
        let names = list(workloads.iter().map(|it| it.name.as_str()));
        let are = if workloads.len() == 1 { "is" } else { "are" };
        (!workloads.is_empty()).then(|| match experience {
            Down => format!("{names} {are} down"),
            ReadOnly => format!("{names} cannot save changes"),
            Unknown => format!("it is not known whether {names} {are} running"),
            Stopped => format!("{names} {are} stopped on purpose"),
            Running => format!("{names} {are} running{}", place(&workloads)),
        })
    };
    let clauses: Vec<String> = [Down, ReadOnly, Unknown, Stopped, Running].into_iter().filter_map(clause).collect();
    (severity, if clauses.is_empty() { "the cluster has no services".to_owned() } else { clauses.join("; ") })
}

pub(crate) fn experience(picture: &Picture, workload: &Workload) -> Experience {
    let faults = || picture.problems.iter().map(|it| &it.fault);
    let is_unusable = |fault: &Fault| match fault {
        Fault::Unresponsive { service, .. } | Fault::Outage { service } => *service == workload.name,
        _ => false,
    };
    let stops_writes = |fault: &Fault| match fault {
        Fault::Unwritable { volume } => workload.volumes.contains(volume),
        Fault::StorageFull { volume, .. } => fault.is_full() && workload.volumes.contains(volume),
        _ => false,
    };
    match workload.activity {
        Activity::Down => Experience::Down,
        Activity::Running(_) if faults().any(is_unusable) => Experience::Down,
        Activity::Running(_) if faults().any(stops_writes) => Experience::ReadOnly,
        Activity::Running(_) => Experience::Running,
        Activity::Stopped => Experience::Stopped,
        Activity::Unknown => Experience::Unknown,
    }
}

/// Empty unless all run on one node.
fn place(workloads: &[&Workload]) -> String {
    match &workloads[0].activity {
        first @ Activity::Running(Some(node)) if workloads.iter().all(|it| it.activity == *first) => {
            format!(" on {node}")
        }
        _ => String::new(),
    }
}

/// `db, files and wiki`, without repetitions.
pub(crate) fn list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let names: Vec<&str> = names.into_iter().collect::<std::collections::BTreeSet<_>>().into_iter().collect();
    match names[..] {
        [] => String::new(),
        [only] => only.to_owned(),
        _ if names.len() > LONGEST_LIST => {
            format!("{} and {} more", names[..LONGEST_LIST - 1].join(", "), names.len() + 1 - LONGEST_LIST)
        }
        [ref first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}
