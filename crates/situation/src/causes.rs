//! Finds the problems that follow from no other one, and orders them by their harm.

use crate::picture::{Fault, NodeFault, Problem};

/// Each group is one cause, such as all nodes that are lost. The first one explains the worst that users notice.
pub(crate) fn independent(problems: &[Problem]) -> Vec<Vec<Problem>> {
    let mut sorted = problems.to_vec();
    // Without quorum, nobody may declare a node off: the services can be running on the other side.
    if problems.iter().any(|it| it.fault == Fault::NoQuorum) {
        for problem in &mut sorted {
            if let Fault::Node { state: state @ NodeFault::Unfenced, .. } = &mut problem.fault {
                *state = NodeFault::Lost;
            }
        }
    }
    sorted.sort_by_key(|it| (it.is_doubt && !matches!(it.fault, Fault::Node { .. }), rank(&it.fault)));
    let mut groups: Vec<Vec<Problem>> = Vec::new();
    for mut root in &sorted {
        while let Some(cause) = sorted.iter().find(|it| explains(&it.fault, &root.fault)) {
            root = cause;
        }
        match groups.iter_mut().find(|group| is_alike(&group[0], root)) {
            Some(group) if group.contains(root) => {}
            Some(group) => group.push(root.clone()),
            None => groups.push(vec![root.clone()]),
        }
    }
    groups
}

/// The lower, the more harm.
fn rank(fault: &Fault) -> u8 {
    match fault {
        Fault::NotSetUp | Fault::Removed => 0,
        Fault::Node { state: NodeFault::Awaited | NodeFault::Unfenced, .. } => 1,
        Fault::StorageFull { .. } if fault.is_full() => 2,
        Fault::Failed { .. } | Fault::Unresponsive { .. } | Fault::Outage { .. } | Fault::Unwritable { .. } => 3,
        Fault::NoQuorum | Fault::NoManager | Fault::Waiting { .. } => 4,
        Fault::Stopped { .. } => 5,
        Fault::Node { .. } => 6,
        Fault::NoWitness { .. } | Fault::DiskFailing { .. } => 7,
        Fault::StorageFull { .. } | Fault::DiskFull { .. } => 8,
        Fault::BrickDown { .. } | Fault::Crashed { .. } => 9,
        Fault::BackupFails { .. } => 10,
        Fault::Other => 11,
        Fault::Drift { .. } | Fault::BackupSymptom { .. } => 12,
        Fault::Resync { .. } | Fault::Stale { .. } => 13,
        Fault::Moved { .. } | Fault::Symptom { .. } => 14,
    }
}

/// Whether `effect` is to be expected while `cause` lasts. This relation has no circle.
fn explains(cause: &Fault, effect: &Fault) -> bool {
    use Fault::{
        BackupFails, BackupSymptom, BrickDown, Crashed, DiskFailing, DiskFull, Drift, Failed, Moved, NoManager,
        NoQuorum, Node, Outage, Resync, Stale, Stopped, Symptom, Unresponsive, Unwritable, Waiting,
    };
    match (cause, effect) {
        (Node { node, state }, Node { node: other, state: lesser }) => node == other && state < lesser,
        // A node that only the observer does not reach explains nothing that the cluster itself reports.
        (Node { state: NodeFault::Silent, .. }, effect) if !matches!(effect, Symptom { .. }) => false,
        (DiskFull { .. }, _) if !cause.is_full() => false,
        (
            Node { node, .. },
            Symptom { node: Some(other) } | BrickDown { node: other, .. } | Drift { node: other, .. },
        )
        | (DiskFailing { node, .. } | DiskFull { node, .. }, BrickDown { node: other, .. }) => node == other,
        (
            Node { state: NodeFault::Awaited | NodeFault::Unfenced, .. } | NoQuorum,
            Outage { .. } | Unresponsive { .. },
        )
        | (Node { state: NodeFault::Unfenced, .. } | DiskFull { .. }, Unwritable { .. })
        | (Node { .. } | Stopped { .. }, NoQuorum | Stale { .. })
        | (Stopped { .. }, NoManager | Node { state: NodeFault::Outside, .. } | BrickDown { .. } | Outage { .. })
        | (Node { .. } | Stopped { .. } | NoQuorum | NoManager, Symptom { node: None })
        | (Node { .. } | Stopped { .. } | NoQuorum | Failed { .. } | Outage { .. }, Waiting { .. })
        | (Node { .. } | DiskFailing { .. } | Crashed { .. } | Stale { .. }, Moved { .. })
        | (DiskFailing { .. }, Crashed { .. })
        | (DiskFailing { .. } | DiskFull { .. }, Stale { .. }) => true,
        (BrickDown { volume, .. } | Resync { volume }, Stale { volume: other }) => volume == other,
        (Failed { service, .. } | Unresponsive { service, .. }, Crashed { service: other, .. })
        | (Failed { service, .. }, Unresponsive { service: other, .. }) => service == other,
        (BackupFails { backup, .. }, BackupSymptom { backup: other }) => backup == other,
        _ => false,
    }
}

/// Whether one sentence and one action cover both.
fn is_alike(one: &Problem, other: &Problem) -> bool {
    match (&one.fault, &other.fault) {
        // Their commands name one node.
        (Fault::Node { state: NodeFault::Replaced | NodeFault::Unfenced | NodeFault::Drained, .. }, _) => {
            one.fault == other.fault
        }
        (Fault::Node { state, .. }, Fault::Node { state: second, .. }) => state == second,
        (Fault::DiskFailing { node, .. }, Fault::DiskFailing { node: second, .. })
        | (Fault::BrickDown { node, .. }, Fault::BrickDown { node: second, .. }) => node == second,
        (Fault::BackupFails { backup, reason }, Fault::BackupFails { backup: second, reason: second_reason }) => {
            backup == second || reason == second_reason
        }
        (Fault::Stale { .. }, Fault::Stale { .. }) | (Fault::Waiting { .. }, Fault::Waiting { .. }) => true,
        (Fault::StorageFull { .. } | Fault::DiskFull { .. } | Fault::NoWitness { .. }, _) => one.fault == other.fault,
        _ => one == other,
    }
}
