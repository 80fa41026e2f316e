//! Checks the options of fence agents and the parameters of resource agents. Pacemaker stores them as XML, and passes
//! them to an agent line by line.

use crate::model::secret_masking::is_secret;
use crate::model::{Findings, SpecPath};
use crate::tools::secrets::CIB_SECRET;

/// Whether an agent can receive `name: value`. If not, reports an error at `path`.
pub(crate) fn check(name: &str, value: &str, path: &SpecPath, findings: &mut Findings) -> bool {
    check_name(name, path, findings) && check_value(name, value, path, findings)
}

/// Whether `name` is a valid option name. If not, reports an error at `path`.
pub(crate) fn check_name(name: &str, path: &SpecPath, findings: &mut Findings) -> bool {
    let is_first = |c: char| c.is_ascii_alphabetic() || c == '_';
    let is_valid = name.starts_with(is_first) && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
    if !is_valid {
        let message = format!("`{}` is not a valid option name", name.escape_debug());
        findings.error(
            path.clone(),
            "bad-name",
            message,
            "use letters, digits and `_ - .`, starting with a letter or `_`",
        );
    }
    is_valid
}

fn check_value(name: &str, value: &str, path: &SpecPath, findings: &mut Findings) -> bool {
    let is_valid = !value.is_empty() && is_one_line(value);
    if !is_valid {
        let message = format!("`{}` is not a valid value for `{name}`", value.escape_debug());
        findings.error(path.clone(), "option-value", message, "write a single line of text, or remove the option");
    }
    is_valid
}

/// Whether `text` is a single line of visible characters that XML can represent (XML 1.0, `Char`).
pub(crate) fn is_one_line(text: &str) -> bool {
    !text.chars().any(|c| c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}' | '\u{2028}' | '\u{2029}'))
}

/// Reports a secret that is written in the spec.
pub(crate) fn reject_secret(name: &str, value: &str, path: &SpecPath, findings: &mut Findings) {
    if is_secret(name) && value != CIB_SECRET {
        let message = format!("`{name}` is a secret, and must not be in the spec");
        let hint = format!(
            "write the value to a file, and refer to it below `secrets:` with `{name}: {{file: ./{name}.secret}}`"
        );
        findings.error(path.clone(), "inline-secret", message, hint);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_with_secret_values_are_recognised_by_their_names() {
        // From the metadata of the fence agents of Debian 12.
        for secret in ["password", "passwd", "snmp_priv_passwd", "secret_key", "apikey", "token"] {
            assert!(is_secret(secret), "{secret}");
        }
        for public in ["password_script", "passwd_script", "token_file", "identity_file", "privlvl", "username", "ip"] {
            assert!(!is_secret(public), "{public}");
        }
    }
}
