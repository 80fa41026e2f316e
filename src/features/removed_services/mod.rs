//! Deletes what a service with `state: absent` has left on the nodes. `README.md` says what counts as its own.

mod commands;
mod leftovers;
mod planner;
mod record;
mod state;
mod storage;

use crate::observed::PlanContext;
use crate::report::roles::Notices;
use state::{RemovedService, kept};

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
