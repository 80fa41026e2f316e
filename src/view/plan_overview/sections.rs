//! The headings of the short `plan` output, and the heading that each step belongs to.

use std::collections::BTreeMap;
use std::fmt;

use crate::model::{Plan, Step, Subject, SubjectKind};

/// A heading of the plan overview. The variants are in the order in which a cluster is built.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OverviewSection {
    Nodes,
    Tls,
    Pool,
    Volume(String),
    Mounts,
    Cluster,
    Service(String),
    Backup(String),
    Notifications,
    Spec,
    Controls,
}

impl fmt::Display for OverviewSection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nodes => f.write_str("nodes"),
            Self::Tls => f.write_str("TLS"),
            Self::Pool => f.write_str("trusted pool"),
            Self::Volume(name) => write!(f, "volume {name}"),
            Self::Mounts => f.write_str("mounts"),
            Self::Cluster => f.write_str("cluster"),
            Self::Service(name) => write!(f, "service {name}"),
            Self::Backup(name) => write!(f, "backup {name}"),
            Self::Notifications => f.write_str("notifications"),
            Self::Spec => f.write_str("spec"),
            Self::Controls => f.write_str("controls"),
        }
    }
}

impl OverviewSection {
    /// Whether this is the section of that volume or service.
    pub(super) fn is_about(&self, subject: &Subject) -> bool {
        match (self, subject.kind) {
            (Self::Volume(name), SubjectKind::Volume) | (Self::Service(name), SubjectKind::Service) => {
                *name == subject.name
            }
            _ => false,
        }
    }
}

/// For each brick that a step of a volume requires, the name of the first such volume.
pub(super) fn volumes_of_bricks(plan: &Plan) -> BTreeMap<&Subject, &str> {
    let volumes = plan.steps.iter().rev().filter(|step| step.subject.kind == SubjectKind::Volume);
    let required =
        volumes.flat_map(|step| step.requires.iter().map(|required| (&required.subject, &*step.subject.name)));
    required.filter(|(subject, _)| subject.kind == SubjectKind::Brick).collect()
}

pub(super) fn of_step(step: &Step, volumes_of_bricks: &BTreeMap<&Subject, &str>) -> OverviewSection {
    if let Some(service) = &step.service {
        return OverviewSection::Service(service.to_string());
    }
    let subject = &step.subject;
    let Subject { kind, name, node: _ } = subject;
    let belongs_to = |job: &str| ["/", "-"].iter().any(|joint| name.contains(&format!("bricklayer{joint}{job}")));
    match kind {
        _ if belongs_to("notify") || (*kind == SubjectKind::Section && name == "alerts") => {
            OverviewSection::Notifications
        }
        _ if belongs_to("controls") || belongs_to("watch") => OverviewSection::Controls,
        SubjectKind::Spec if step.only_stores_spec() => OverviewSection::Spec,
        SubjectKind::Spec | SubjectKind::Controls => OverviewSection::Controls,
        _ if belongs_to("certificates") => OverviewSection::Tls,
        SubjectKind::Node
        | SubjectKind::Account
        | SubjectKind::Hosts
        | SubjectKind::Package
        | SubjectKind::Unit
        | SubjectKind::MountPoint
        | SubjectKind::Guard
        | SubjectKind::Drain
        | SubjectKind::Retirement
        | SubjectKind::Removal
        | SubjectKind::Resume
        | SubjectKind::Update
        | SubjectKind::Replace => OverviewSection::Nodes,
        SubjectKind::Certificate | SubjectKind::Tls => OverviewSection::Tls,
        SubjectKind::Peer | SubjectKind::Option => OverviewSection::Pool,
        SubjectKind::Volume | SubjectKind::Gate | SubjectKind::Recovery | SubjectKind::Image => {
            OverviewSection::Volume(name.clone())
        }
        SubjectKind::Brick => {
            let volume = volumes_of_bricks.get(subject);
            volume.map_or(OverviewSection::Nodes, |volume| OverviewSection::Volume((*volume).to_owned()))
        }
        SubjectKind::Backup => OverviewSection::Backup(name.clone()),
        SubjectKind::Mount => OverviewSection::Mounts,
        // Roles and databases are named `SERVICE.NAME`.
        SubjectKind::Service | SubjectKind::Database | SubjectKind::Role | SubjectKind::SqlDatabase => {
            OverviewSection::Service(name.split('.').next().unwrap_or_default().to_owned())
        }
        SubjectKind::File | SubjectKind::Secret => of_file(name),
        SubjectKind::Member
        | SubjectKind::Cluster
        | SubjectKind::Cib
        | SubjectKind::Corosync
        | SubjectKind::QuorumDevice
        | SubjectKind::QuorumDeviceDaemon
        | SubjectKind::FailoverDomain
        | SubjectKind::LinkMonitor
        | SubjectKind::Resource
        | SubjectKind::Section
        | SubjectKind::Fencing
        | SubjectKind::FenceDevice => OverviewSection::Cluster,
    }
}

fn of_file(path: &str) -> OverviewSection {
    if let Some((backup, _)) = path.strip_prefix("/etc/bricklayer/backups/").and_then(|rest| rest.split_once('/')) {
        return OverviewSection::Backup(backup.to_owned());
    }
    let is_of_cluster = ["/etc/corosync/", "/etc/cluster/", "/usr/lib/ocf/"].iter().any(|at| path.starts_with(at));
    if is_of_cluster { OverviewSection::Cluster } else { OverviewSection::Nodes }
}
