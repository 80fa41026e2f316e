//! Checks the secrets of a spec before a command uses it, so that a missing file is not found after half of a run.

use std::path::Path;

use crate::desired;
use crate::model::{Findings, SecretError, Severity};
use crate::spec::LoadedSpec;
use crate::transport::check_secret;

/// Adds a finding to `loaded` for each unusable secret. A secret that is missing or unreadable on this machine gets the
/// severity `missing`; all others are errors.
///
/// The paths of secret files are relative to the folder of `file`, which contains the spec.
pub(super) fn check(loaded: &mut LoadedSpec, file: &Path, missing: Severity) {
    let Some(spec) = &loaded.spec else { return };
    let folder = file.parent().unwrap_or(Path::new(""));
    let mut findings = Findings::default();
    for secret in desired::secrets(spec) {
        let Err(error) = check_secret(secret.reference, secret.is_password, folder) else { continue };
        let (message, hint) = error.message_and_hint();
        if missing == Severity::Warning && matches!(error, SecretError::Unreadable(..) | SecretError::NoVariable(_)) {
            findings.warn(secret.path, "missing-secret", message, hint);
        } else {
            findings.error(secret.path, "unusable-secret", message, hint);
        }
    }
    loaded.add(findings);
}
