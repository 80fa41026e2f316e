//! Suggests the right name for a mistyped one: "did you mean `node01`?"

use super::Findings;

/// How many known names are compared at most. A suggestion is not worth a noticeable delay.
const MAX_COMPARED: usize = 2_000;
/// From this number of findings on, no name is suggested. Otherwise, the time would grow with mistakes times names.
const MAX_SUGGESTIONS: usize = 200;

/// The name in `known` that is closest to `typed`, if `typed` can be a typo of it.
pub fn nearest<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let max_distance = (typed.chars().count() / 3).clamp(1, 3);
    let lower_case = typed.to_lowercase();
    let letters = letter_set(typed);
    known
        .into_iter()
        .take(MAX_COMPARED)
        .filter(|name| name.len().abs_diff(typed.len()) <= max_distance)
        // Each letter that only one of the names has needs an edit. Counting them is much faster than the distance.
        .filter(|name| {
            let others = letter_set(name);
            (others & !letters).count_ones().max((letters & !others).count_ones()) as usize <= max_distance
        })
        .map(|name| (strsim::osa_distance(&lower_case, &name.to_lowercase()), name))
        .filter(|(distance, _)| *distance <= max_distance)
        .min()
        .map(|(_, name)| name)
}

/// One bit for each ASCII character of `name`, in lower case.
fn letter_set(name: &str) -> u128 {
    name.bytes().filter(u8::is_ascii).fold(0, |set, byte| set | 1 << byte.to_ascii_lowercase())
}

/// The hint for a mistyped name: "did you mean …?", or `otherwise` if no known name is close.
pub fn did_you_mean<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>, otherwise: impl Into<String>) -> String {
    nearest(typed, known).map_or_else(|| otherwise.into(), |name| format!("did you mean `{name}`?"))
}

impl Findings {
    /// Like [`did_you_mean`], for the next finding. `known` is not read if there are many findings already.
    pub fn did_you_mean<'a>(
        &self,
        typed: &str,
        known: impl IntoIterator<Item = &'a str>,
        otherwise: impl Into<String>,
    ) -> String {
        if self.0.len() < MAX_SUGGESTIONS { did_you_mean(typed, known, otherwise) } else { otherwise.into() }
    }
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

    #[test]
    fn names_are_compared_only_for_the_first_findings() {
        let (mut findings, mut compared) = (Findings::default(), 0);
        for _ in 0..10 * MAX_SUGGESTIONS {
            let hint = findings.did_you_mean("nade", std::iter::once("node").inspect(|_| compared += 1), "add it");
            findings.error(crate::model::SpecPath::default(), "unknown-node", "", hint);
        }
        assert_eq!(compared, MAX_SUGGESTIONS);
    }
}
