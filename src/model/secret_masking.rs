//! Masks secret values in all output and saved plans.
//!
//! Every CIB update contains the whole configuration, including passwords of resources that bricklayer does not manage.
//! Only the node may receive them.

use std::borrow::Cow;

use serde::Serializer;

use super::PacemakerConfig;

/// The placeholder that output shows in place of a secret value.
pub const MASK: &str = "(secret)";

/// Whether the value of the option `name` is a secret: `password`, `snmp_priv_passwd`, `apikey`. The path of a script
/// or file that contains a secret is not secret itself.
#[must_use]
pub fn is_secret(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let has_word = ["passw", "passphrase", "secret", "apikey", "api_key"].iter().any(|word| name.contains(word));
    (has_word || name == "token") && !name.ends_with("script") && !name.ends_with("file")
}

/// Masks the secret values of all `nvpair` elements in `text`.
#[must_use]
pub fn masked(text: &str) -> Cow<'_, str> {
    const PAIR: &str = "<nvpair ";
    let mut parts = text.split(PAIR);
    let Some(before) = parts.next().filter(|before| before.len() < text.len()) else { return text.into() };
    let mut masked = String::with_capacity(text.len());
    masked.push_str(before);
    for part in parts {
        // A value can contain `>`, but never `<`.
        let (tag, rest) = part.split_at(part.find('<').unwrap_or(part.len()));
        let is_masked = |name: &str| is_secret(name) || name == PacemakerConfig::SAVED_SERVICES;
        let secret = attribute(tag, "name").is_some_and(|name| is_masked(&tag[name]));
        masked.push_str(PAIR);
        match attribute(tag, "value").filter(|_| secret) {
            Some(value) => masked.extend([&tag[..value.start], MASK, &tag[value.end..]]),
            None => masked.push_str(tag),
        }
        masked.push_str(rest);
    }
    masked.into()
}

/// The byte range of an attribute's value in a tag.
fn attribute(tag: &str, name: &str) -> Option<std::ops::Range<usize>> {
    let prefix = format!("{name}=\"");
    let start = tag.match_indices(&prefix).map(|(at, _)| at).find(|at| *at == 0 || tag.as_bytes()[at - 1] == b' ')?;
    let start = start + prefix.len();
    Some(start..start + tag[start..].find('"')?)
}

/// Serializes `text` with its secret values masked.
pub(super) fn serialize<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&masked(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_masked_if_the_name_of_its_option_says_that_it_is_secret() {
        let pair =
            |name: &str, value: &str| format!("<a>\n<nvpair id=\"x-name\" name=\"{name}\" value=\"{value}\"/>\n</a>");
        for name in ["passwd", "password", "snmp_priv_passwd", "monitor_password", "Token", "client_secret"] {
            assert_eq!(masked(&pair(name, "hunter2 > all")), pair(name, MASK), "{name}");
        }
        for (name, value) in [("ip", "10.0.0.1"), ("password_script", "cat /etc/pw"), ("identity_file", "/root/key")] {
            assert_eq!(masked(&pair(name, value)), pair(name, value), "{name}");
        }
        assert_eq!(masked("password=hunter2"), "password=hunter2", "text outside of `nvpair` elements is not masked");
        assert_eq!(masked("<nvpair name=\"password"), "<nvpair name=\"password");
    }
}
