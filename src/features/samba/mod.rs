//! The resource `samba`.
//!
//! Each start makes the server's identity and its users from the spec, and permissions are POSIX ACLs of the files. Its
//! only state is a text file with the passwords, in the image. So a power cut can damage no database of Samba, and a
//! backup of the files is complete.

mod config;
mod modules;
mod planner;
mod rules;
mod settings;
mod shares;

use crate::desired::generated_files::GeneratedFiles;
use crate::desired::resources::files::ProgramFiles;
use crate::desired::resources::samba::{CHECK_FILE, PREPARE_FILE};
use crate::desired::roles::SpecRules;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, Spec};
use crate::model::Findings;
use crate::observed::PlanContext;
use crate::plan::installation::ensure_runtime;
use crate::plan::planner::{Assessment, Planner};
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::{Runtime, launcher};

pub(super) use config::single_server;

pub(super) const INSTALLATION: Installation = Installation {
    purpose: "run [Samba](samba.md)",
    units: &["bricklayer-samba.service", "bricklayer-samba-sync.service"],
    files: &[OwnFile::program(CHECK_FILE, launcher!("samba"))],
    state: &[PREPARE_FILE],
    secrets: &["/etc/bricklayer/samba"],
    ..Installation::NOTHING
};

pub(super) struct SambaServers;

impl SpecRules for SambaServers {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        for entry in all_resources(spec).filter(|entry| !entry.service.is_omitted) {
            if let Resource::Samba(samba) = entry.resource {
                rules::check(spec, samba, &entry.path, findings);
                rules::check_time_machine(spec, &entry, samba, findings);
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

/// Runs after the planner of the files, because one of them needs the Python package. An omitted service keeps its files,
/// but still has a check.
pub(super) fn assess_programs(cx: &PlanContext<'_>, found: &mut Assessment) {
    for entry in all_resources(cx.spec).filter(|it| matches!(it.resource, Resource::Samba(_))) {
        for node in cx.spec.eligible_nodes(entry.service) {
            INSTALLATION.assess_files(cx, node, found);
            if !entry.service.is_omitted {
                ensure_runtime(cx, Runtime::Python, (PREPARE_FILE, node), found);
            }
        }
    }
}

impl GeneratedFiles for SambaServers {
    fn files(&self, spec: &Spec, entry: &ServiceResource<'_>) -> ProgramFiles {
        let Resource::Samba(samba) = entry.resource else { return ProgramFiles::new() };
        config::files(spec, entry, samba)
    }
}
