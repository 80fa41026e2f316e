//! The resource `nfs`: NFS-Ganesha on the file system in an image.
//!
//! A file handle has the UUID of that file system, and the server keeps its list of clients there. So to a client, a
//! failover is a restart of the same server. Unlike the kernel's server, Ganesha is a process that can always be killed.

mod config;
mod rules;

use crate::desired::generated_files::GeneratedFiles;
use crate::desired::resources::files::ProgramFiles;
use crate::desired::roles::SpecRules;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, Spec};
use crate::model::Findings;

pub(super) struct NfsServers;

impl SpecRules for NfsServers {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        for entry in all_resources(spec) {
            if let Resource::Nfs(nfs) = entry.resource {
                rules::check(&entry, nfs, findings);
            }
        }
    }
}

impl GeneratedFiles for NfsServers {
    fn files(&self, spec: &Spec, entry: &ServiceResource<'_>) -> ProgramFiles {
        let Resource::Nfs(nfs) = entry.resource else { return ProgramFiles::new() };
        config::files(spec, entry, nfs)
    }
}
