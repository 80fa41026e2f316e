//! Runs all rules on a spec, and finds the position of each finding in the text.

use std::collections::BTreeSet;

use super::reader::ParsedSpec;
use super::yaml_tree::YamlNode;
use crate::desired;
use crate::model::{Finding, Located, SpecPath};

/// Runs all validation rules on a spec, and sets the defaults that depend on them. Omits follow-up findings caused by
/// spec entries that failed to parse.
pub(super) fn check(parsed: &mut ParsedSpec, root: &YamlNode) -> Vec<Located> {
    let mut findings = desired::check_all(&parsed.spec);
    // A cluster may have to stay without lockstep, so the spec must also be valid without that default.
    if !findings.has_errors() && parsed.invalid.is_empty() {
        desired::lockstep::set_defaults(&mut parsed.spec);
        if parsed.spec.volumes.values().any(|volume| volume.lockstep_by_default) {
            findings = desired::check_all(&parsed.spec);
        }
    }
    findings
        .0
        .into_iter()
        .filter(|finding| !follows_from(finding, &parsed.invalid))
        .map(|finding| Located { at: root.locate(&finding.path), finding })
        .collect()
}

/// Whether `finding` may be only a follow-up error of a spec entry that failed to parse. `invalid` has their paths.
fn follows_from(finding: &Finding, invalid: &BTreeSet<SpecPath>) -> bool {
    let is_invalid = |section: &str| invalid.contains(&SpecPath::of([section]));
    // An invalid entry of these sections has no placeholder, so it may be the one that defines the missing name.
    let has_invalid = |section: &str| invalid.iter().any(|path| path.0.first().is_some_and(|first| first == section));
    let is_uncertain = match finding.code {
        "unknown-node" => is_invalid("nodes"),
        "unknown-volume" => is_invalid("volumes"),
        "unknown-mount" | "data-dir-not-on-mount" => has_invalid("mounts"),
        "unknown-domain" => has_invalid("failoverDomains"),
        "unknown-fence-device" | "unfenced-node" => has_invalid("fenceDevices"),
        "no-fencing" => has_invalid("fenceDevices") || is_invalid("fencing"),
        "failback-before-heal" => is_invalid("corosync"),
        _ => false,
    };
    if is_uncertain {
        return true;
    }
    (1..=2).any(|keys| finding.path.0.get(..keys).is_some_and(|keys| invalid.contains(&SpecPath(keys.to_vec()))))
}
