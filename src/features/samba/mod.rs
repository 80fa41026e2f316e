//! The resource `samba`.
//!
//! The server keeps no state: each start makes its identity and its users from the spec, and permissions are POSIX ACLs
//! of the files. So a power cut can damage no database of Samba, and a backup of the files is complete.

mod config;
mod planner;
mod rules;

use crate::desired::generated_files::GeneratedFiles;
use crate::desired::resources::files::ProgramFiles;
use crate::desired::roles::SpecRules;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, Spec};
use crate::model::Findings;
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::tools::node::installation::Installation;

pub(super) const INSTALLATION: Installation = Installation {
    purpose: "run [Samba](samba.md)",
    units: &["bricklayer-samba.service"],
    state: &["/usr/local/lib/bricklayer/prepare-samba"],
    secrets: &["/etc/bricklayer/samba"],
    ..Installation::NOTHING
};

pub(super) struct SambaServers;

impl SpecRules for SambaServers {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        for entry in all_resources(spec).filter(|entry| !entry.service.is_omitted) {
            if let Resource::Samba(samba) = entry.resource {
                rules::check(spec, samba, &entry.path, findings);
            }
        }
    }
}

impl Planner for SambaServers {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for entry in all_resources(cx.spec) {
            if let Resource::Samba(samba) = entry.resource {
                planner::assess(cx, &entry, samba, found);
            }
        }
    }
}

impl GeneratedFiles for SambaServers {
    fn files(&self, spec: &Spec, entry: &ServiceResource<'_>) -> ProgramFiles {
        let Resource::Samba(samba) = entry.resource else { return ProgramFiles::new() };
        config::files(spec, entry.service_name, samba)
    }
}
