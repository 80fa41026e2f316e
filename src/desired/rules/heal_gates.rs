//! Checks the heal gates of services. A database must not start on a stale replica unless the spec says why data may be
//! lost.

use crate::desired::{HealGate, Service, Spec};
use crate::model::{Findings, ServiceName, SpecPath};

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, service) in spec.present_services() {
        check_service(spec, name, service, findings);
    }
}

/// Checks `healGate` against `acceptDataLoss`. Without a strict heal gate, a service can take over on a stale replica
/// and lose recent writes.
fn check_service(spec: &Spec, name: &ServiceName, service: &Service, findings: &mut Findings) {
    let path = SpecPath::of(["services"]).at(name);
    let reason = service.accept_data_loss.as_deref().map(str::trim);
    let is_open = service.heal_gate != HealGate::Strict;
    let has_database = service.has_database();
    let diverging = service.redundant_volumes(spec).find(|(_, volume)| volume.may_diverge());
    match (is_open, reason) {
        (_, Some("")) => {
            let hint = "write why data may be lost, so that others can understand the decision later";
            findings.error(path.at("acceptDataLoss"), "no-reason", "the reason why data may be lost is empty", hint);
        }
        (false, Some(_)) => {
            let message = "`acceptDataLoss` has no effect, because the heal gate is strict";
            let hint = "remove it, or also write `healGate: off`";
            findings.warn(path.at("acceptDataLoss"), "accept-data-loss-alone", message, hint);
        }
        (true, None) if has_database => {
            if let Some((volume, _)) = diverging {
                let message = format!(
                    "service {name} could start on a stale replica of volume {volume}: recent writes would be lost, \
                     and the replicas could contain two different histories of the database"
                );
                let hint = "remove `healGate`, or write why data may be lost: `acceptDataLoss: \"the reason\"`";
                findings.error_if_new(path.at("healGate"), "open-heal-gate", message, hint);
            }
        }
        _ => {}
    }
}
