//! Notices a program that still runs from before an update. A package restarts only its own units.

use crate::desired::Resource;
use crate::model::Next;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, programs};
use crate::report::roles::Notices;

pub(super) struct OldPrograms;

impl Notices for OldPrograms {
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let pacemaker = PacemakerState::observed(cx);
        let running = pacemaker.known().map(|it| programs::of_running_services(cx, it)).unwrap_or_default();
        let notices = running.into_iter().filter_map(|(name, node, seen)| {
            let replaced = &seen.known()?.replaced;
            // The program of a container comes from its image.
            let own = programs::of_service(cx.spec, name).filter(|it| !matches!(it.resource, Resource::Compose(_)));
            let paths: Vec<&String> = own.filter_map(|it| replaced.get(&programs::owner(&it))).flatten().collect();
            let path = paths.iter().min_by_key(|path| path.contains(".so"))?;
            let restart = cx.suggest(Next::Restart(name));
            Some(format!("service {name} still uses {path} from before an update of {node}: run {restart}"))
        });
        notices.collect()
    }
}
