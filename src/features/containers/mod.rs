//! The resource `compose` and its short form `container`: units that run Podman, and the same images on all nodes.

pub(crate) mod access;
pub(crate) mod compose;
mod firewall;
pub(super) mod images;
pub(super) mod leftovers;
pub(super) mod mappings;
pub(super) mod mariadb;
mod node_paths;
mod obstacles;
pub(super) mod old_unit;
mod rules;
mod sources;
mod status;
mod takeover;

use std::collections::BTreeSet;

use crate::desired::generated_files::GeneratedFiles;
use crate::desired::resources::container::PROGRAM;
use crate::desired::resources::files::ProgramFiles;
use crate::desired::roles::{Packages, SpecRules};
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec, conditions};
use crate::model::{Findings, NodeName};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::tools::node::installation::{Installation, OwnFile, UNITS};
use crate::tools::node::runtime::launcher;
use crate::tools::node::{Family, NodeFacts};
use images::state::ContainerImages;
use mappings::{PODMAN_SETTINGS, with_containers};

pub(super) const INSTALLATION: Installation = Installation {
    purpose: "run [containers](containers.md) and [Compose applications](compose.md)",
    files: &[
        OwnFile::program(PROGRAM, launcher!("containers")),
        OwnFile::plain(PODMAN_SETTINGS, include_str!("containers.conf")),
    ],
    units: &["bricklayer-container-*", "bricklayer-compose-*"],
    state: &["/usr/local/lib/bricklayer/prepare-container-*", "/etc/containers/networks/bricklayer-*", images::COPIES],
    secrets: &[old_unit::FOLDER, compose::FOLDER],
    ..Installation::NOTHING
};

pub(super) struct Containers;

impl SpecRules for Containers {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl GeneratedFiles for Containers {
    fn files(&self, spec: &Spec, entry: &ServiceResource<'_>) -> ProgramFiles {
        match entry.resource {
            Resource::Compose(resource) if !resource.keeps_old_unit => compose::files(spec, entry, resource),
            _ => ProgramFiles::new(),
        }
    }
}

/// The packages that only some containers need.
fn further_packages(entry: &ServiceResource<'_>, family: Family) -> impl Iterator<Item = &'static str> + use<> {
    let has_udp = mappings::all_ports(entry).iter().any(|(it, _)| it.mapping.is_udp);
    let conntrack = if family == Family::RedHat { "conntrack-tools" } else { "conntrack" };
    let nfs = if family == Family::RedHat { "nfs-utils" } else { "nfs-common" };
    let clients = compose::nas_mounts(entry.resource).map(|it| if it.kind == "cifs" { "cifs-utils" } else { nfs });
    let clients: BTreeSet<_> = clients.collect();
    has_udp.then_some(conntrack).into_iter().chain(clients)
}

impl Packages for Containers {
    fn package_candidates(&self, spec: &Spec) -> Vec<&'static str> {
        let of_family = |family| with_containers(spec).flat_map(move |entry| further_packages(&entry, family));
        [Family::Debian, Family::RedHat].into_iter().flat_map(of_family).collect()
    }

    fn packages(&self, spec: &Spec, node: &NodeName, facts: &NodeFacts) -> Vec<&'static str> {
        let here = with_containers(spec).filter(|entry| spec.eligible_nodes(entry.service).contains(&node));
        here.flat_map(|entry| further_packages(&entry, facts.family)).collect()
    }
}

impl Planner for Containers {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        ContainerImages::all(cx).for_each(|images| images::planner::assess(&images, found));
        firewall::warn(cx, &mut found.findings);
        obstacles::warn_of_missing_paths(cx, &mut found.findings);
        mariadb::deployed::announce(cx, found);
        old_unit::announce(cx, found);
    }
}

/// Runs after the planner of the files, because a unit must not be written before its program.
pub(super) fn assess_program(cx: &PlanContext<'_>, found: &mut Assessment) {
    obstacles::block_settings(cx, found);
    compose::outline::add_to_first_plan(cx, found);
    let units: Vec<String> =
        with_containers(cx.spec).filter_map(|entry| Some(format!("{UNITS}{}", entry.unit()?))).collect();
    for node in
        with_containers(cx.spec).flat_map(|entry| cx.spec.eligible_nodes(entry.service)).collect::<BTreeSet<_>>()
    {
        INSTALLATION.assess_files(cx, node, found);
        for file in [PROGRAM, PODMAN_SETTINGS].map(|path| conditions::file_written(path, node)) {
            if found.is_planned(&file) {
                let units: Vec<_> = units.iter().map(|path| conditions::file_written(path, node)).collect();
                found.delay(&file, |step| step.provides.iter().any(|it| units.contains(it)));
            }
        }
    }
}
