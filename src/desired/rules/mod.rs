//! The rules for a valid spec. They run before anything is planned from it.
//!
//! A rule never queries a node. Only [`check_measured`] needs more than the spec: how long it took to fence each node.

mod addresses;
pub(super) mod agent_options;
mod cluster;
mod corosync;
mod cross_checks;
mod domains;
mod exceptions;
mod fence_device;
mod fence_options;
mod fencing;
mod heal_gates;
mod ids;
mod mounts;
mod nodes;
mod paths;
mod postgresql;
mod secrets;
mod services;
mod volume_options;
mod volumes;

pub(crate) use cross_checks::check_measured;
pub(crate) use fence_options::check_fence_options;
pub(crate) use secrets::secrets;
pub(crate) use volumes::is_mitigated;

use super::Spec;
use crate::model::Findings;

/// The rules for each section, and for what sections have in common.
static RULES: &[fn(&Spec, &mut Findings)] = &[
    Spec::check_sections,
    cluster::check,
    nodes::check,
    paths::check,
    volumes::check,
    mounts::check,
    postgresql::check,
    corosync::check,
    heal_gates::check,
    fencing::check,
    domains::check,
    services::check,
    ids::check,
    cross_checks::check,
];

/// Returns all errors and warnings for `spec`.
#[must_use]
pub fn check_all(spec: &Spec) -> Findings {
    let mut findings = Findings::default();
    for check in RULES {
        check(spec, &mut findings);
    }
    exceptions::apply(spec, &mut findings);
    findings
}
