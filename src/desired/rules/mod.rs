//! The rules for a valid spec. They run before anything is planned from it.
//!
//! A rule never queries a node. Only [`check_measured`] needs more than the spec: how long it took to fence each node.

pub(crate) mod agent_options;
mod corosync;
mod cross_checks;
pub(crate) mod database_volume;
mod exceptions;
mod failover_domains;
mod fence_device;
mod fence_options;
mod fencing;
mod floating_addresses;
mod heal_gates;
mod id_conflicts;
mod limits;
mod mounts;
pub(crate) mod nodes;
mod path_conflicts;
mod secrets;
pub(crate) mod services;
mod transport;
mod volume_options;
mod volumes;

pub(crate) use cross_checks::check_measured;
pub(crate) use fence_options::check_fence_options;

pub(crate) use secrets::{invalid_ca, secrets};

use super::Spec;
use super::roles::SpecRoles;
use crate::model::Findings;

/// All validation rules, in the order in which they run.
static RULES: &[fn(&Spec, &mut Findings)] = &[
    Spec::check_sections,
    transport::check,
    nodes::check,
    path_conflicts::check,
    volumes::check,
    mounts::check,
    check_features,
    corosync::check,
    heal_gates::check,
    fencing::check,
    failover_domains::check,
    services::check,
    id_conflicts::check,
    cross_checks::check,
];

fn check_features(spec: &Spec, findings: &mut Findings) {
    for feature in SpecRoles::get().rules {
        feature.check(spec, findings);
    }
}

/// Returns all errors and warnings for `spec`.
#[must_use]
pub fn check_all(spec: &Spec) -> Findings {
    let mut findings = Findings::default();
    limits::check(spec, &mut findings);
    if findings.has_errors() {
        return findings;
    }
    for check in RULES {
        check(spec, &mut findings);
    }
    exceptions::apply(spec, &mut findings);
    findings
}
