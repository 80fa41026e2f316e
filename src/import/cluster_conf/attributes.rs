//! Reads attributes as rgmanager does.

use std::collections::BTreeMap;

use roxmltree::Node;

use crate::import::secrets::prints_password;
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
    let (secret, public) =
        std::mem::take(options).into_iter().partition(|(name, value)| is_secret(name) || prints_password(name, value));
    *options = public;
    secret
}
