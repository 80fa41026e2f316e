//! Deletes what a service with `state: absent` has left on the nodes. `README.md` says what counts as its own.

mod commands;
mod leftovers;
mod planner;
mod record;
mod state;
mod storage;

use crate::model::{Next, Risk, ServiceName, human_size};
use crate::observed::PlanContext;
use crate::report::roles::Notices;
use state::RemovedService;

pub(super) use planner::assess;
pub(super) use record::INSTALLATION;
pub(super) use storage::stage;

pub(super) struct RemovedServices;

impl Notices for RemovedServices {
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let all = RemovedService::all(cx).into_iter().filter(|it| !it.is_configured);
        all.filter_map(|it| kept(cx, &it)).map(|(message, hint)| format!("{message}: {hint}")).collect()
    }
}

/// What the nodes still have of a service, and how to delete it.
fn kept(cx: &PlanContext<'_>, service: &RemovedService<'_>) -> Option<(String, String)> {
    let name: &ServiceName = service.name;
    let run = cx.suggest(Next::ApplyAllowing(&[Risk::Destructive]));
    let sizes: Vec<String> =
        service.nodes.iter().filter_map(|it| Some(format!("{} on {}", human_size(it.data_bytes?), it.name))).collect();
    if !sizes.is_empty() {
        let message = format!("the data of the removed service {name} still takes {}", sizes.join(" and "));
        return Some((message, format!("to delete it for good, run {run}")));
    }
    let nodes: Vec<&str> = service.nodes.iter().filter(|it| !it.left.is_empty()).map(|it| it.name.as_str()).collect();
    let message = format!("the removed service {name} still has files on {}", nodes.join(" and "));
    (!nodes.is_empty()).then(|| (message, format!("to delete them, run {run}")))
}
