//! The resource `directory`. Pacemaker creates it, so it also exists after a restore and on a new volume.

use std::collections::BTreeSet;

use crate::desired::database::DatabaseFiles;
use crate::desired::roles::SpecRules;
use crate::desired::rules::services::all_resources;
use crate::desired::{Resource, Service, Spec, conditions};
use crate::model::{Condition, Findings, ServiceName};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::ServiceRequirements;
use crate::tools::node::installation::{Installation, OwnFile};

const AGENT_FILE: &str = "/usr/lib/ocf/resource.d/bricklayer/directory";
pub(super) const INSTALLATION: Installation = Installation {
    purpose: "the resource agent for [directories](programs.md#directories)",
    files: &[OwnFile::program(AGENT_FILE, include_str!("agent.sh"))],
    ..Installation::NOTHING
};

pub(super) struct Directories;

fn has_directory(service: &Service) -> bool {
    service.resources.iter().any(|resource| matches!(resource, Resource::Directory(_)))
}

impl SpecRules for Directories {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        let mut paths = BTreeSet::new();
        for entry in all_resources(spec) {
            let Resource::Directory(directory) = entry.resource else { continue };
            let (path, at) = (&directory.path, entry.path.at("path"));
            let Some((name, _)) = directory.mount(&spec.mounts) else {
                let hint = "write the path of a mount of the service, or one below it";
                findings.error(at, "directory-not-on-mount", format!("{path} is on no volume"), hint);
                continue;
            };
            let earlier = &entry.service.resources[..entry.index];
            if spec.is_managed(name) && !earlier.iter().any(|it| matches!(it, Resource::Mount(it) if it.name == *name))
            {
                let message = format!("{path} is on mount {name}, which the service has not mounted at this point");
                findings.error(at, "directory-not-on-mount", message, format!("list `mount: {name}` before it"));
            } else if spec.databases::<dyn DatabaseFiles>().any(|(_, database)| database.data_dir().contains(path)) {
                let message = format!("{path} belongs to a database, which sets its owner and mode itself");
                findings.error(at, "duplicate-directory", message, "remove this resource");
            } else if !paths.insert(path) {
                findings.error(at, "duplicate-directory", format!("{path} is listed twice"), "remove one of them");
            }
        }
    }
}

impl Planner for Directories {
    /// Pacemaker probes a resource on all nodes.
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        if cx.spec.present_services().any(|(_, service)| has_directory(service)) {
            for name in cx.spec.nodes.keys() {
                INSTALLATION.assess_files(cx, name, found);
            }
        }
    }
}

impl ServiceRequirements for Directories {
    fn requirements(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
        let is_needed = has_directory(&cx.spec.services[service]);
        let nodes = cx.spec.nodes.keys().filter(|name| is_needed && cx.answers(name));
        nodes.map(|name| conditions::file_written(AGENT_FILE, name)).collect()
    }
}
