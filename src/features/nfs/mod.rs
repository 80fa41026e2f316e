//! The resource `nfs`: NFS-Ganesha on the file system in an image.
//!
//! A file handle has the UUID of that file system, and the server keeps its list of clients there. So to a client, a
//! failover is a restart of the same server. Unlike the kernel's server, Ganesha is a process that can always be killed.

pub(super) mod config;
mod rules;

use crate::desired::generated_files::GeneratedFiles;
use crate::desired::resources::files::ProgramFiles;
use crate::desired::resources::nfs::CHECK_FILE;
use crate::desired::roles::SpecRules;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, Spec};
use crate::model::Findings;
use crate::observed::PlanContext;
use crate::plan::installation::ensure_runtime;
use crate::plan::planner::{Assessment, Planner};
use crate::tools::node::installation::Installation;
use crate::tools::node::runtime::Runtime;

pub(super) use config::single_server;

pub(super) const INSTALLATION: Installation = Installation {
    purpose: "run the [NFS server](nfs.md)",
    units: &["bricklayer-nfs.service"],
    state: &[CHECK_FILE, "/etc/bricklayer/nfs"],
    ..Installation::NOTHING
};

pub(super) struct NfsServers;

impl SpecRules for NfsServers {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        for entry in all_resources(spec) {
            if let Resource::Nfs(nfs) = entry.resource {
                rules::check(spec, &entry, nfs, findings);
            }
        }
    }
}

/// Runs after the planner of the files, because the check among them needs the Python package.
impl Planner for NfsServers {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let servers =
            all_resources(cx.spec).filter(|it| matches!(it.resource, Resource::Nfs(_)) && !it.service.is_omitted);
        for node in servers.flat_map(|it| cx.spec.eligible_nodes(it.service)) {
            ensure_runtime(cx, Runtime::Python, (CHECK_FILE, node), found);
        }
    }
}

impl GeneratedFiles for NfsServers {
    fn files(&self, spec: &Spec, entry: &ServiceResource<'_>) -> ProgramFiles {
        let Resource::Nfs(nfs) = entry.resource else { return ProgramFiles::new() };
        config::files(spec, entry, nfs)
    }
}
