//! Suggests the right name for a mistyped one: "did you mean `node01`?"

/// How many known names are compared at most. A suggestion is not worth a noticeable delay.
const MAX_COMPARED: usize = 2_000;

/// The name in `known` that is closest to `typed`, if `typed` can be a typo of it.
pub fn nearest<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let max_distance = (typed.chars().count() / 3).clamp(1, 3);
    let lower_case = typed.to_lowercase();
    known
        .into_iter()
        .take(MAX_COMPARED)
        .filter(|name| name.len().abs_diff(typed.len()) <= max_distance)
        .map(|name| (strsim::osa_distance(&lower_case, &name.to_lowercase()), name))
        .filter(|(distance, _)| *distance <= max_distance)
        .min()
        .map(|(_, name)| name)
}

/// The hint for a mistyped name: "did you mean …?", or `otherwise` if no known name is close.
pub fn did_you_mean<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>, otherwise: impl Into<String>) -> String {
    nearest(typed, known).map_or_else(|| otherwise.into(), |name| format!("did you mean `{name}`?"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_is_recognised_and_a_different_name_is_not() {
        assert_eq!(nearest("node0l", ["node01", "node02"]), Some("node01"));
        assert_eq!(nearest("Volumes", ["nodes", "volumes"]), Some("volumes"));
        assert_eq!(nearest("replcia", ["replica", "arbiter"]), Some("replica"));
        assert_eq!(nearest("db1", ["node01", "node02"]), None);
        assert_eq!(nearest("", ["a"]), Some("a"));
    }
}
