//! Runs all rules on a spec, and finds the position of each finding in the text.

use std::collections::BTreeSet;

use super::reader::ParsedSpec;
use super::yaml_tree::YamlNode;
use crate::desired::roles::SpecRoles;
use crate::desired::{self, Spec};
use crate::model::{Finding, Findings, Located, Severity, SpecPath};

/// Runs all validation rules on a spec, and sets the defaults that depend on them. Omits follow-up findings caused by
/// spec entries that failed to parse.
pub(super) fn check(parsed: &mut ParsedSpec, root: &YamlNode) -> Vec<Located> {
    let mut derived = Findings::default();
    (SpecRoles::get().derive)(&mut parsed.spec, &mut derived);
    desired::shared_folders::add_dependencies(&mut parsed.spec);
    let mut findings = desired::check_all(&parsed.spec);
    // A cluster may have to stay without lockstep, so the spec must also be valid without that default.
    if !findings.has_errors() && parsed.invalid.is_empty() {
        (SpecRoles::get().set_defaults)(&mut parsed.spec);
        if parsed.spec.volumes.values().any(|it| it.lockstep_by_default || it.profile_by_default.is_some()) {
            findings = desired::check_all(&parsed.spec);
        }
    } else if !parsed.spec.services.is_empty() || has_invalid_entry(&parsed.invalid, "services") {
        drop_undecided_warnings(&parsed.spec, &mut findings);
    }
    findings
        .0
        .into_iter()
        .chain(derived.0)
        .filter(|finding| !follows_from(finding, &parsed.invalid))
        .map(|finding| Located { at: root.locate(&finding.path), finding })
        .collect()
}

/// Only a valid spec shows which volumes get lockstep by default. Until then, a warning must hold with lockstep too.
fn drop_undecided_warnings(spec: &Spec, findings: &mut Findings) {
    let mut with_lockstep = spec.clone();
    for volume in with_lockstep.volumes.values_mut() {
        volume.lockstep_by_default = volume.lockstep.is_none() && volume.replica == Some(2);
    }
    if with_lockstep.volumes.values().any(|volume| volume.lockstep_by_default) {
        let others = desired::check_all(&with_lockstep);
        let certain: BTreeSet<_> = others.0.into_iter().map(|finding| (finding.code, finding.path)).collect();
        findings.0.retain(|it| it.severity == Severity::Error || certain.contains(&(it.code, it.path.clone())));
    }
}

/// Whether `finding` may be only a follow-up error of a spec entry that failed to parse. `invalid` has their paths.
pub(super) fn follows_from(finding: &Finding, invalid: &BTreeSet<SpecPath>) -> bool {
    let is_invalid = |section: &str| invalid.contains(&SpecPath::of([section]));
    // An invalid entry of these sections has no placeholder, so it may be the one that defines the missing name.
    let has_invalid = |section: &str| has_invalid_entry(invalid, section);
    let has_invalid_fencing =
        || ["smartPlugs", "fenceDevices", "watchdog", "witness", "fencing"].into_iter().any(has_invalid);
    let is_uncertain = match finding.code {
        "unknown-node" | "lockstep-nodes" => is_invalid("nodes"),
        "unknown-volume" => is_invalid("volumes"),
        "storage-disks" => has_invalid("nodes"),
        "unknown-mount" | "data-dir-not-on-mount" | "directory-not-on-mount" | "mariadb-data" => has_invalid("mounts"),
        "unknown-service" | "no-proxy" | "unused-certificate" => has_invalid("services"),
        "samba-user" | "share-access" => is_invalid("accounts"),
        "image" if is_invalid("nodes") || has_invalid_fencing() => true,
        "unknown-domain" => has_invalid("failoverDomains"),
        "unknown-fence-device" => has_invalid("fenceDevices"),
        "no-fencing" | "unfenced-node" | "lockstep-fencing" | "controller-only" => has_invalid_fencing(),
        "replica-2" => has_invalid_fencing() || ["mounts", "services"].into_iter().any(has_invalid),
        "failback-before-heal" => is_invalid("corosync"),
        "even-votes" | "watchdog-votes" => is_invalid("quorumDevice") || is_invalid("nodes"),
        "unmatched-access" => is_invalid("tls"),
        "backup-source"
        | "image"
        | "share-without-image"
        | "container-volume"
        | "compose-storage"
        | "lockstep-mount"
        | "database-storage"
        | "plain-mount"
        | "nothing-to-do" => ["volumes", "mounts", "services"].into_iter().any(has_invalid),
        _ => false,
    };
    if is_uncertain {
        return true;
    }
    (1..=2).any(|keys| finding.path.0.get(..keys).is_some_and(|keys| invalid.contains(&SpecPath(keys.to_vec()))))
}

fn has_invalid_entry(invalid: &BTreeSet<SpecPath>, section: &str) -> bool {
    invalid.iter().any(|path| path.0.first().is_some_and(|first| first == section))
}
