//! The rules for a valid spec. They run before anything is planned from it.
//!
//! A rule never queries a node. Only [`check_measured`] needs more than the spec: how long it took to fence each node.

pub(super) mod agent_option_syntax;
mod corosync;
mod cross_checks;
mod downgrade_excepted_errors;
mod failover_domains;
mod fence_device;
mod fence_options;
mod fencing;
mod floating_addresses;
mod heal_gates;
mod id_conflicts;
mod list_secrets;
mod lockstep;
mod mounts;
mod nodes;
mod path_conflicts;
mod postgresql;
mod services;
mod transport;
mod volume_options;
mod volumes;
mod watchdog;

pub(crate) use cross_checks::check_measured;
pub(crate) use fence_options::check_fence_options;
pub(crate) use list_secrets::secrets;
pub(crate) use lockstep::unmet_requirement;
pub(crate) use volumes::is_mitigated;

use super::Spec;
use crate::model::Findings;

/// All validation rules, in the order in which they run.
static RULES: &[fn(&Spec, &mut Findings)] = &[
    Spec::check_sections,
    transport::check,
    nodes::check,
    path_conflicts::check,
    volumes::check,
    mounts::check,
    postgresql::check,
    corosync::check,
    heal_gates::check,
    lockstep::check,
    fencing::check,
    watchdog::check,
    failover_domains::check,
    services::check,
    id_conflicts::check,
    cross_checks::check,
];

/// Returns all errors and warnings for `spec`.
#[must_use]
pub fn check_all(spec: &Spec) -> Findings {
    let mut findings = Findings::default();
    for check in RULES {
        check(spec, &mut findings);
    }
    downgrade_excepted_errors::apply(spec, &mut findings);
    findings
}
