//! Finds out why a server has not started.

use super::server;
use crate::observed::PlanContext;
use crate::tools::pacemaker::{Cib, FailedOperation};

pub(super) fn start_error(cx: &PlanContext<'_>, cib: &Cib, failure: &FailedOperation) -> Option<String> {
    let is_database = cib.parameter(&failure.resource, "pgctl") == Some(server::CONTROL_FILE);
    let log_file = cib.parameter(&failure.resource, "logfile").filter(|_| is_database && failure.task == "start")?;
    let node = cx.spec.nodes.keys().find(|node| node.as_str() == failure.node)?;
    let text = cx.query(node, &server::start_error(log_file));
    text.known()?.as_ref()?.lines().next().map(str::to_owned)
}
