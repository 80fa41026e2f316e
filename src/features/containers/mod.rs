//! The resource `container`: a unit that runs Podman, and the same image on all nodes.

mod commands;
mod mappings;
mod planner;
mod rules;
pub(super) mod state;
mod unit;

use crate::desired::generated_files::GeneratedFiles;
use crate::desired::resources::files::ProgramFiles;
use crate::desired::roles::SpecRules;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec};
use crate::model::Findings;
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::plan::planner::{Assessment, Planner};
use state::ContainerImages;

pub(super) struct Containers;

impl SpecRules for Containers {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl GeneratedFiles for Containers {
    fn files(&self, _: &Spec, entry: &ServiceResource<'_>) -> ProgramFiles {
        let Resource::Container(container) = entry.resource else { return ProgramFiles::new() };
        unit::files(entry, container)
    }
}

impl Planner for Containers {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        ContainerImages::all(cx).for_each(|images| planner::assess(&images, found));
    }
}

impl TakeoverCheck for Containers {
    fn check_takeover(&self, &Takeover { cx, name, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
        for images in ContainerImages::all(cx).filter(|it| it.entry.service_name == name) {
            gaps.need(&images.on(to));
        }
        gaps.on_node.extend(state::other_image(cx, name, to));
    }
}
