//! Checks the secrets of a spec before a command uses it, so that a missing file is not found after half of a run.

use std::io::ErrorKind;
use std::path::Path;

use super::spec_copy;
use crate::desired::{self, ClusterState};
use crate::model::{Findings, SecretError, Severity, SpecPath};
use crate::spec::LoadedSpec;
use crate::transport::{check_secret, read_original, read_secret, stand_in};

/// The longest secret that Pacemaker reads, up to version 3.0.0.
const LONGEST_VALUE: usize = 254;

/// Adds an error for each password that its program would not accept. A plan itself shows the secrets that it lacks.
pub(crate) fn check_passwords(loaded: &mut LoadedSpec, file: &Path) {
    let Some(spec) = loaded.spec.as_ref().filter(|spec| spec.state == ClusterState::Present) else { return };
    let folder = file.parent().unwrap_or(Path::new(""));
    let mut findings = Findings::default();
    for secret in desired::secrets(spec) {
        if let Err(error @ (SecretError::NotAPassword(_) | SecretError::NotALine(_))) =
            check_secret(secret.reference, secret.form, folder)
        {
            let (message, hint) = error.message_and_hint();
            findings.error(secret.path, "unusable-secret", message, hint);
        }
    }
    loaded.add(findings);
}

/// Adds a finding to `loaded` for each unusable secret. A secret that is missing or unreadable on this machine gets the
/// severity `missing`; all others are errors.
///
/// The paths of secret files are relative to the folder of `file`, which contains the spec.
pub(crate) fn check(loaded: &mut LoadedSpec, file: &Path, missing: Severity) {
    // A removal needs no secret.
    let Some(spec) = loaded.spec.as_ref().filter(|spec| spec.state == ClusterState::Present) else { return };
    let folder = file.parent().unwrap_or(Path::new(""));
    let mut findings = Findings::default();
    for secret in desired::secrets(spec) {
        if let Some(copy) = stand_in(secret.reference, folder)
            && read_original(secret.reference, folder).is_ok_and(|it| read_secret(secret.reference, folder) != Ok(it))
        {
            let message = format!("{} is not used, because {} takes its place", secret.reference, copy.display());
            findings.warn(secret.path.clone(), "kept-secret", message, "to use it, delete that copy");
        }
        let is_too_long = |text: String| text.trim_end().contains('\n') || text.trim_end().len() > LONGEST_VALUE;
        if secret.is_by_value && read_secret(secret.reference, folder).is_ok_and(is_too_long) {
            let message = format!("Pacemaker passes only one line of up to {LONGEST_VALUE} bytes to an agent");
            findings.error(secret.path, "secret-by-value", message, "use an option of the agent that takes a file");
            continue;
        }
        let Err(error) = check_secret(secret.reference, secret.form, folder) else { continue };
        let (message, hint) = error.message_and_hint();
        if missing == Severity::Warning && matches!(error, SecretError::Unreadable(..) | SecretError::NoVariable(_)) {
            findings.warn(secret.path, "missing-secret", message, hint);
        } else {
            findings.error(secret.path, "unusable-secret", message, hint);
        }
    }
    let binary = spec.controls_settings().and_then(|it| it.binary.as_ref());
    let binary = binary.map(|path| (SpecPath::of(["controls", "binary"]), path, "bricklayer"));
    let agents = spec.agents.iter().map(|path| (SpecPath::of(["agents"]), path, "bricklayer-agent"));
    for (key, path, name) in binary.into_iter().chain(agents) {
        // A missing program matters only to a node that needs it.
        if spec_copy::machine(&folder.join(path)).is_err_and(|error| error.kind() == ErrorKind::InvalidData) {
            let message = format!("{} is not a program for Linux", path.display());
            let hint = format!("name the file `{name}` itself, not a package or a folder");
            findings.error(key, "bad-value", message, hint);
        }
    }
    loaded.add(findings);
}
