//! What a database was written with, and which nodes have the same.

use std::collections::{BTreeMap, BTreeSet};

use super::program::{self, UpgradeReport};
use crate::desired::Spec;
use crate::desired::resources::postgresql::Postgresql;
use crate::features::postgresql::lookups;
use crate::features::postgresql::server::ServerPrograms;
use crate::model::{NodeName, ServiceName};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::node::NodeFacts;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Platform {
    /// The major version of PostgreSQL.
    pub(crate) version: u32,
    /// The version of glibc, which defines the order of texts in indexes.
    pub(crate) libc: String,
}

/// A database according to its bricks.
#[derive(Clone)]
pub(crate) struct StoredDatabase {
    pub(crate) version: u32,
    /// `None` if its C library is unknown.
    pub(crate) platform: Option<Platform>,
    pub(super) has_record: bool,
    /// The versions of the copies from before upgrades.
    pub(super) kept: BTreeSet<u32>,
}

impl StoredDatabase {
    /// `None` if no brick that answers has the database, or if bricks disagree.
    pub(crate) fn observed(cx: &PlanContext<'_>, service: &ServiceName) -> Option<Self> {
        let all = cx.cached(|cx| -> BTreeMap<ServiceName, Self> {
            let all = lookups::all(cx.spec);
            all.filter_map(|(name, _, desired)| Some((name.clone(), Self::read(cx, name, desired)?))).collect()
        });
        all.get(service).cloned()
    }

    fn read(cx: &PlanContext<'_>, service: &ServiceName, desired: &Postgresql) -> Option<Self> {
        let query = |(node, path): (_, String)| cx.query(node, &program::report(service, Some(&path))).known().cloned();
        let reports: Vec<UpgradeReport> = replicas(cx.spec, desired).into_iter().filter_map(query).collect();
        let versions: BTreeSet<u32> = reports.iter().filter_map(|it| it.version).collect();
        let mut records: BTreeSet<String> = reports.iter().filter_map(|it| it.libc.clone()).collect();
        let version = *versions.first().filter(|_| versions.len() == 1 && records.len() <= 1)?;
        let has_record = !records.is_empty();
        let libc = records.pop_first().or_else(|| presumed_libc(cx, service));
        let kept = reports.into_iter().flat_map(|it| it.kept).collect();
        Some(Self { version, platform: libc.map(|libc| Platform { version, libc }), has_record, kept })
    }
}

impl Platform {
    /// Why `node` must not run the database. A missing package is no reason if `apply` installs it.
    pub(crate) fn misfit(&self, desired: &Postgresql, node: &NodeName, facts: &NodeFacts) -> Option<String> {
        let Self { version, libc } = self;
        if let Some(other) = libc_of(facts).filter(|other| other != libc) {
            return Some(format!("{node} sorts text with glibc {other}, and the database with glibc {libc}"));
        }
        let is_desired = ServerPrograms::of(facts, desired.version) == ServerPrograms::of(facts, Some(*version));
        (!is_desired && ServerPrograms::installed(facts, *version).is_none())
            .then(|| format!("{node} lacks PostgreSQL {version}"))
    }
}

/// The data directory on each brick.
pub(super) fn replicas<'a>(spec: &'a Spec, desired: &'a Postgresql) -> Vec<(&'a NodeName, String)> {
    let Some((mount, below)) = spec.data_mount(&desired.data_dir) else { return Vec::new() };
    let bricks = spec.volumes.get(&mount.volume).into_iter().flat_map(|volume| &volume.bricks);
    bricks.map(|brick| (&brick.node, mount.on_brick(&brick.path, below))).collect()
}

pub(crate) fn owner<'a>(cx: &PlanContext<'a>, service: &ServiceName) -> Option<&'a NodeName> {
    let pacemaker = PacemakerState::observed(cx);
    let owner = pacemaker.known()?.state.owner(service.as_str())?;
    cx.spec.nodes.keys().find(|node| node.as_str() == owner)
}

/// The upstream version of glibc. The updates within a release of a distribution keep it.
pub(super) fn libc_of(facts: &NodeFacts) -> Option<String> {
    let version = facts.packages.get("libc6").or(facts.packages.get("glibc"))?;
    version.split('-').next().map(str::to_owned)
}

fn numbers(version: &str) -> Vec<Option<u32>> {
    version.split('.').map(|it| it.parse().ok()).collect()
}

/// For a database without a record: the glibc of the node that runs it, or else the oldest one if the nodes differ.
fn presumed_libc(cx: &PlanContext<'_>, service: &ServiceName) -> Option<String> {
    let of_node = |node| libc_of(cx.node_facts(node).known()?);
    let all: BTreeSet<String> =
        cx.spec.eligible_nodes(&cx.spec.services[service]).into_iter().filter_map(of_node).collect();
    let oldest = || all.iter().min_by_key(|libc| numbers(libc)).filter(|_| all.len() > 1).cloned();
    owner(cx, service).map_or_else(oldest, of_node)
}

/// The newest glibc of the nodes that may run the service. That of the database counts while a node does not answer.
pub(super) fn newest_libc(cx: &PlanContext<'_>, service: &ServiceName, current: &Platform) -> String {
    let nodes = cx.spec.eligible_nodes(&cx.spec.services[service]).into_iter();
    let all = nodes.map(|node| cx.node_facts(node).known().and_then(libc_of).unwrap_or_else(|| current.libc.clone()));
    all.max_by_key(|libc| numbers(libc)).unwrap_or_else(|| current.libc.clone())
}

/// Whether the node gets the version of the spec only with its next release, which others have or may have already.
pub(crate) fn awaits_release(
    cx: &PlanContext<'_>,
    (service, desired): (&ServiceName, &Postgresql),
    facts: &NodeFacts,
) -> bool {
    let current = StoredDatabase::observed(cx, service).and_then(|it| it.platform);
    current.zip(libc_of(facts)).zip(desired.version).is_some_and(|((current, libc), version)| {
        let nodes = cx.spec.eligible_nodes(&cx.spec.services[service]);
        let may_be_behind =
            version > current.version && libc == current.libc && !nodes.iter().all(|node| cx.answers(node));
        (may_be_behind || libc != newest_libc(cx, service, &current)) && (Platform { version, libc }) != current
    })
}
