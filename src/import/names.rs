//! Makes valid names for the objects of a spec from those of the existing cluster.

use crate::model::InvalidName;

/// Finds a free name that is valid for `N` and similar to `wanted`: `db-1` for `db 1`, and `service-1st` for `1st`.
pub(crate) fn free_name<N>(wanted: &str, kind: &str, is_taken: impl Fn(&str) -> bool) -> N
where
    N: TryFrom<String, Error = InvalidName>,
{
    let simplified = |allowed: &str| {
        let keep = |c: char| if c.is_ascii_alphanumeric() || allowed.contains(c) { c } else { '-' };
        let name: String = wanted.chars().map(keep).take(40).collect();
        name.trim_matches(|c: char| !c.is_ascii_alphanumeric()).to_owned()
    };
    let plain = simplified("");
    let prefixed = if plain.is_empty() { kind.to_owned() } else { format!("{kind}-{plain}") };
    let candidates = [wanted.to_owned(), simplified("._"), plain, prefixed.clone()];
    // All types of names accept letters, digits and dashes, so one of the numbered names is valid and free.
    let numbered = (2_u64..).map(|number| format!("{prefixed}-{number}"));
    let mut free = candidates.into_iter().chain(numbered).filter(|name| !is_taken(name));
    free.find_map(|name| N::try_from(name).ok()).expect("there are more numbers than names")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::model::{NodeName, ServiceName};

    #[test]
    fn an_invalid_name_becomes_a_similar_one_that_is_free() {
        let mut taken = BTreeSet::new();
        let names = ["web", "web", "1st db", "a_b", "", "", "\u{e4}", &"x".repeat(200)].map(|wanted| {
            let name: ServiceName = free_name(wanted, "service", |name| taken.contains(name));
            taken.insert(name.to_string());
            name.to_string()
        });
        let long = "x".repeat(40);
        let expected = ["web", "service-web", "service-1st-db", "a_b", "service", "service-2", "service-3", &long];
        assert_eq!(names, expected);
        let mut taken: Vec<String> = Vec::new();
        for _ in 0..3 {
            let name: NodeName = free_name("node 1", "node", |name| taken.iter().any(|other| other == name));
            taken.push(name.to_string());
        }
        assert_eq!(taken, ["node-1", "node-node-1", "node-node-1-2"]);
    }
}
