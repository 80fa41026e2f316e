//! Checks settings that must match although different programs read them: timeouts, and the nodes of a service and of
//! its mounts.
//!
//! A violation loses data or causes an unnecessary outage, so the messages show the calculation.

mod operation_timeouts;

use super::exceptions;
use crate::desired::timing::{self, FenceTimes, MAX_PING_TIMEOUT, Seconds};
use crate::desired::{FailoverDomain, HealGate, Resource, Service, Spec, Start, Volume};
use crate::model::{DomainName, Finding, Findings, ServiceName, SpecPath, VolumeName};

/// Runs the checks that compare several sections. Does nothing unless the spec configures Pacemaker.
pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    if !spec.has_manager() {
        return;
    }
    check_times(spec, &FenceTimes::new(), findings);
    for (name, service) in spec.present_services() {
        let path = SpecPath::of(["services"]).at(name);
        check_places(spec, name, service, &path, findings);
    }
    for (name, domain) in &spec.failover_domains {
        check_failback(spec, name, domain, findings);
    }
}

/// Reports timeouts that are long enough for the default fencing time, but too short for the measured one.
pub(crate) fn check_measured(spec: &Spec, times: &FenceTimes, findings: &mut Findings) {
    let (mut by_default, mut measured) = (Findings::default(), Findings::default());
    if !times.is_empty() {
        check_times(spec, &FenceTimes::new(), &mut by_default);
        check_times(spec, times, &mut measured);
    }
    let is_known =
        |finding: &Finding| by_default.0.iter().any(|other| (other.code, &other.path) == (finding.code, &finding.path));
    measured.0.retain(|finding| !is_known(finding));
    exceptions::apply(spec, &mut measured);
    findings.0.append(&mut measured.0);
}

/// Checks all timeouts that depend on how long fencing takes.
fn check_times(spec: &Spec, times: &FenceTimes, findings: &mut Findings) {
    for (name, volume) in spec.present_volumes() {
        check_ping_timeout(spec, name, volume, times, findings);
    }
    check_token(spec, times, findings);
    for (name, service) in spec.present_services() {
        operation_timeouts::check(spec, (name, service), times, &SpecPath::of(["services"]).at(name), findings);
    }
}

/// Checks that the ping-timeout is long enough to fence an isolated node before it writes to its replica alone.
fn check_ping_timeout(spec: &Spec, name: &VolumeName, volume: &Volume, times: &FenceTimes, findings: &mut Findings) {
    let Some(time_to_fence) = timing::time_to_fence(spec, volume, times) else { return };
    let (option, time) = timing::brick_timeout(spec, volume, times);
    if time_to_fence.total() >= MAX_PING_TIMEOUT || time > time_to_fence.total() {
        return;
    }
    let path = SpecPath::of(["volumes"]).at(name).at("options").at(option);
    let message = format!(
        "a node that loses contact continues alone after {}, but may be fenced only after {time_to_fence}: its writes \
         in between are lost",
        Seconds(time)
    );
    let minimum = time_to_fence.total().as_secs().saturating_add(1);
    let hint = format!("remove the option, or write {minimum} or more; a shorter Corosync token allows a shorter time");
    findings.error(path, "ping-timeout-bound", message, hint);
}

/// Checks that the Corosync token does not require a longer ping-timeout than glusterd accepts.
fn check_token(spec: &Spec, times: &FenceTimes, findings: &mut Findings) {
    let times_to_fence = spec.present_volumes().filter_map(|(_, volume)| timing::time_to_fence(spec, volume, times));
    let longest = times_to_fence.max_by_key(timing::TimeToFence::total);
    if let Some(time_to_fence) = longest.filter(|longest| longest.total() >= MAX_PING_TIMEOUT) {
        let message = format!(
            "the ping-timeout would have to exceed {time_to_fence}, but glusterd accepts at most {}",
            Seconds(MAX_PING_TIMEOUT)
        );
        let hint = "write a shorter token, and remove delays from the options of the fence devices";
        findings.error(SpecPath::of(["corosync", "token"]), "token-too-long", message, hint);
    }
}

/// Checks that the mounts of a service are available on every node on which the service may run.
fn check_places(spec: &Spec, name: &ServiceName, service: &Service, path: &SpecPath, findings: &mut Findings) {
    let domain = spec.domain_of(service);
    let nodes = spec.eligible_nodes(service);
    for (index, resource) in service.resources.iter().enumerate() {
        let Resource::Mount(resource) = resource else { continue };
        let Some(mount) = spec.mounts.get(&resource.name).filter(|mount| mount.nodes.is_some()) else { continue };
        let path = path.at("resources").at(index).at("mount");
        let without: Vec<&str> = nodes.iter().filter(|node| !mount.is_on(node)).map(|node| node.as_str()).collect();
        let outside_domain = domain.is_some_and(|domain| !domain.nodes.keys().any(|node| mount.is_on(node)));
        if outside_domain || without.len() == nodes.len() {
            let message = format!("mount {} is not available on any node for service {name}", resource.name);
            let hint = "remove `nodes` from the mount, or list the nodes of the failover domain there";
            findings.error(path, "mount-outside-domain", message, hint);
        } else if !without.is_empty() {
            let list = without.join(", ");
            let message = format!("service {name} may run on {list}, where mount {} is not available", resource.name);
            let hint = "remove `nodes` from the mount, or write `restricted: true` for the failover domain";
            findings.warn(path, "mount-not-everywhere", message, hint);
        }
    }
}

/// Rejects `failback` if a service could return to a node whose replica is still stale.
fn check_failback(spec: &Spec, name: &DomainName, domain: &FailoverDomain, findings: &mut Findings) {
    let start = spec.corosync.as_ref().map(|corosync| corosync.start).unwrap_or_default();
    if !domain.failback || start == Start::AfterHeal {
        return;
    }
    let without_gate = spec
        .present_services()
        .map(|(_, service)| service)
        .filter(|service| service.failover_domain.as_ref() == Some(name) && service.heal_gate != HealGate::Strict);
    let mut replicated =
        without_gate.flat_map(|service| service.volumes(spec)).filter(|(_, volume)| volume.is_redundant());
    if let Some((volume, _)) = replicated.next() {
        let message = format!("the service would return to a node before its bricks of volume {volume} are healed");
        let hint = "remove `healGate` from the service, or write `start: afterHeal` in `corosync`";
        let path = SpecPath::of(["failoverDomains"]).at(name).at("failback");
        findings.error(path, "failback-before-heal", message, hint);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ping_timeout_must_be_longer_than_the_measured_fencing_time() {
        let text = include_str!("../../../../specs/postgres-ha-tuned.yaml");
        let profile = "profile: postgresql";
        let text = text
            .replace(profile, &format!("{profile}\n    lockstep: false\n    options: {{network.ping-timeout: 15}}"));
        let spec = crate::spec::from_bytes("t", text.into_bytes()).spec.unwrap();
        let codes = |seconds: u64| {
            let times = spec.nodes.keys().map(|node| (node.clone(), std::time::Duration::from_secs(seconds)));
            let mut findings = Findings::default();
            check_measured(&spec, &times.collect(), &mut findings);
            findings.0.into_iter().map(|finding| finding.code).collect::<Vec<_>>()
        };
        assert_eq!(codes(7), [""; 0]);
        assert_eq!(codes(8), ["ping-timeout-bound"]);
    }
}
