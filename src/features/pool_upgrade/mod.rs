//! Keeps the trusted pool together while its nodes go from GlusterFS 10 to 11, and reports an op-version that lags.
//!
//! The GlusterFS of Debian 13 has no NFS server, and drops the option `nfs.disable` of each volume when it starts. Its
//! checksums then differ from those of its peers, which reject it at the next connection. `volume reset` sets the option
//! again, so it is removed from the files of each node.

use crate::desired::{conditions, subjects};
use crate::model::{
    Command, Difference, Lane, Next, NodeName, Output, Place, Program, Query, ReadError, Risk, Script, Sentence,
    Status, Step, Verb, script,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::plan::planner::{Assessment, Planner};
use crate::report::problems::ProblemList;
use crate::report::roles::StatusPart;
use crate::tools::gluster_options::special::OP_VERSION;
use crate::tools::{field, gluster, rows, succeeded};

const QUERY_OP_VERSION: Script = script!("query-op-version", "query-op-version.sh");
const DROP_NFS_OPTION: Script = script!("drop-nfs-option", "../../tools/node/put.sh", "drop-nfs-option.sh");

pub(super) struct PoolUpgrade;

impl Planner for PoolUpgrade {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let stores = stores(cx);
        if stores.iter().any(|(_, store)| store.has_nfs_option) {
            // These steps end the rejection.
            let rejected = found.steps.extract_if(.., |step| step.verb == Verb::Rejected);
            let in_pool: Vec<_> = rejected.flat_map(|step| step.provides).collect();
            let nodes = stores.iter().filter(|(_, store)| store.has_nfs_option);
            found.steps.extend(nodes.map(|(node, _)| Step { provides: in_pool.clone(), ..drop_option(cx, node) }));
        }
    }
}

impl StatusPart for PoolUpgrade {
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
        let stores = stores(cx);
        if stores.iter().any(|(_, store)| store.has_nfs_option) {
            let apply = cx.suggest(Next::Apply);
            degraded.push(format!("GlusterFS 11 drops the option nfs.disable, so peers get rejected: run {apply}"));
        }
        let supported = cx.spec.nodes.keys().map(|node| major_version(cx, node)?.checked_mul(10_000)).min().flatten();
        let current = stores.iter().filter_map(|(_, store)| store.op_version).max();
        if let Some((current, supported)) = current.zip(supported).filter(|(current, supported)| current < supported) {
            status.notices.push(format!(
                "the pool has op-version {current}, but all nodes support {supported}; to raise it, write \
                 `poolOptions: {{{OP_VERSION}: {supported}}}`"
            ));
        }
    }
}

/// What a node has in `/var/lib/glusterd`.
#[derive(Clone)]
struct StoredVersion {
    op_version: Option<u32>,
    has_nfs_option: bool,
}

/// Empty unless a node has Debian 13.
fn stores<'a>(cx: &PlanContext<'a>) -> Vec<(&'a NodeName, StoredVersion)> {
    let lacks_nfs = |node| cx.node_facts(node).known().is_some_and(|facts| facts.os == "debian 13");
    if cx.spec.volumes.is_empty() || !cx.spec.nodes.keys().any(lacks_nfs) {
        return Vec::new();
    }
    let query = Query { command: Command::reads(Program::Script(QUERY_OP_VERSION), [""; 0]), read: read_store };
    cx.spec.nodes.keys().filter_map(|node| Some((node, cx.query(node, &query).known()?.clone()))).collect()
}

fn read_store(output: &Output) -> Result<StoredVersion, ReadError> {
    succeeded(output, "sh")?;
    let rows = rows::<2>(&output.stdout)?;
    let value = |key: &str| rows.iter().find(|row| row[0] == key).map(|row| row[1]);
    Ok(StoredVersion { op_version: field(value("op-version").unwrap_or("-"))?, has_nfs_option: value("nfs").is_some() })
}

fn major_version(cx: &PlanContext<'_>, node: &NodeName) -> Option<u32> {
    cx.node_facts(node).known()?.packages.get(gluster::PACKAGE)?.split('.').next()?.parse().ok()
}

fn drop_option(cx: &PlanContext<'_>, node: &NodeName) -> Step {
    let summary = Sentence::new("restart glusterd without the option nfs.disable").on(node);
    let command = Command::changes(Program::Script(DROP_NFS_OPTION), [""; 0]);
    let step = Step::run(&subjects::peer(node), Verb::Reset, summary, Place::On(node.clone()), command)
        .because(Difference::removed("nfs.disable", "unknown to GlusterFS 11"))
        .in_lane(Lane::Gluster)
        .requires(conditions::daemon_running(node, gluster::DAEMON));
    let gluster = GlusterState::observed(cx);
    let mut volumes = gluster.volumes.known().into_iter().flatten();
    match volumes.find(|(_, it)| it.options.get("cluster.server-quorum-type").is_some_and(|it| it == "server")) {
        Some((name, _)) => {
            step.at_risk(Risk::Disruptive, format!("server quorum can stop the bricks of {name} meanwhile"))
        }
        None => step,
    }
}
