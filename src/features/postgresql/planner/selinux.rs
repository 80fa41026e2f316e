//! Checks that SELinux lets the server use its volume.

use crate::features::postgresql::lookups;
use crate::model::{NodeName, Step};
use crate::observed::PlanContext;
use crate::plan::preflight::obstacle::obstacle;
use crate::tools::node::host::HostSetup;

/// The mount option that lets PostgreSQL use a volume under SELinux.
const DATABASE_CONTEXT: &str = "context=system_u:object_r:postgresql_db_t:s0";

pub(crate) fn unlabelled_mount(cx: &PlanContext<'_>, node: &NodeName, setup: &HostSetup) -> Option<Step> {
    let here = lookups::all(cx.spec).filter(|(_, service, _)| cx.spec.eligible_nodes(service).contains(&node));
    let mut mounts = here.filter_map(|(.., database)| Some(cx.spec.data_mount(&database.data_dir)?.0));
    let unlabelled = mounts.find(|mount| !mount.options.iter().any(|option| option.starts_with("context=")));
    let mount = unlabelled.filter(|_| setup.enforces_selinux)?;
    let because = format!("SELinux on {node} does not let PostgreSQL use {}", mount.path);
    Some(obstacle(
        node,
        "SELinux policy",
        because,
        format!("add `\"{DATABASE_CONTEXT}\"` to the `options` of that mount"),
    ))
}
