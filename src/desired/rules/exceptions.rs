//! Turns errors into warnings if the spec says why the cluster breaks the rule.

use crate::desired::Spec;
use crate::model::{Findings, Severity, SpecPath};

/// Downgrades the errors that `exceptions` lists to warnings. Runs after all other rules.
pub(in crate::desired) fn apply(spec: &Spec, findings: &mut Findings) {
    for (exception, reason) in &spec.exceptions {
        let code = exception.to_string();
        if reason.trim().is_empty() {
            let path = SpecPath::of(["exceptions", &code]);
            let hint = "write why the cluster needs it, so that others can understand the decision later";
            findings.error(path, "no-reason", "the reason for the exception is empty", hint);
            continue;
        }
        let broken = |severity, found: &str| severity != Severity::Warning && found == code;
        for finding in findings.0.iter_mut().filter(|finding| broken(finding.severity, finding.code)) {
            finding.severity = Severity::Warning;
            finding.message = format!("{}; accepted because: {reason}", finding.message);
        }
    }
}
