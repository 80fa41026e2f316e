//! Reads the XML attributes of `cluster.conf` as rgmanager does, and separates those with secrets.

use std::collections::BTreeMap;

use roxmltree::Node;

use crate::import::password_files::may_have_secret;
use crate::model::secret_masking::is_secret;

/// The value of an attribute without spaces around it. An empty value is the same as none.
pub(super) fn text<'a>(node: Node<'a, '_>, name: &str) -> Option<&'a str> {
    node.attribute(name).map(str::trim).filter(|value| !value.is_empty())
}

/// Whether an attribute is switched on. `None` if it is missing.
pub(super) fn flag(node: Node<'_, '_>, name: &str) -> Option<bool> {
    text(node, name).map(|value| {
        ["yes", "on", "true", "enable", "enabled"].iter().any(|word| value.eq_ignore_ascii_case(word))
            || value.parse::<i64>().is_ok_and(|number| number != 0)
    })
}

/// Removes the options with secret values from `options`, and returns them.
pub(super) fn take_secrets(options: &mut BTreeMap<String, String>) -> BTreeMap<String, String> {
    let (secret, public) = std::mem::take(options).into_iter().partition(|(name, value)| has_secret(name, value));
    *options = public;
    secret
}

/// Whether a fence device option contains a secret, including an SNMP community. The value is inspected only for
/// `*_script` options, so a machine name never counts as a secret.
fn has_secret(name: &str, value: &str) -> bool {
    is_secret(name) || name == "community" || name.ends_with("_script") && may_have_secret(name, value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn communities_and_tokens_in_scripts_are_secrets() {
        assert!(has_secret("community", "s3cr3t") && has_secret("passwd_script", "/bin/get --token=abc"));
        assert!(!has_secret("passwd_script", "/bin/get-password") && !has_secret("port", "token-server"));
    }
}
