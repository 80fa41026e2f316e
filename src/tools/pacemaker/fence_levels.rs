//! Converts the fence levels of a node to XML.
//!
//! Pacemaker skips the numbers that a node does not use. So a level keeps its number and its id for as long as the order
//! allows it, and removing a level does not change the ones after it.

use crate::model::NodeName;
use crate::tools::xml::Element;

/// The highest fence level in Pacemaker (Pacemaker Explained, "Fencing Topologies").
pub const MAX_LEVELS: usize = 9;

/// The `fencing-level` elements for the `levels` of a node. `live` is the current configuration.
pub(super) fn elements(live: &Element, node: &NodeName, levels: &[Vec<String>]) -> Vec<Element> {
    let all = live.child("fencing-topology").into_iter().flat_map(|all| all.each("fencing-level"));
    let own = all.filter(|level| level.get("target") == Some(node.as_str()));
    let existing: Vec<(usize, &Element)> = own.filter_map(|it| Some((it.get("index")?.parse().ok()?, it))).collect();
    let mut number = 0;
    let mut elements = Vec::new();
    for (position, devices) in levels.iter().enumerate() {
        let devices = devices.join(",");
        let highest = MAX_LEVELS.saturating_sub(levels.len() - position - 1);
        let kept = existing
            .iter()
            .find(|(own, level)| (number + 1..=highest).contains(own) && level.get("devices") == Some(&devices));
        number = kept.map_or(number + 1, |(own, _)| *own);
        elements.push(kept.map_or_else(|| level(node, number, devices), |(_, level)| (*level).clone()));
    }
    elements
}

/// The id of a new fence level. An XML id cannot start with a digit, but the name of a node can.
#[must_use]
pub fn level_id(node: &NodeName, number: usize) -> String {
    let prefix = if node.as_str().starts_with(|c: char| c.is_ascii_digit()) { "_" } else { "" };
    format!("{prefix}{node}-level-{number}")
}

fn level(node: &NodeName, number: usize, devices: String) -> Element {
    Element::new("fencing-level")
        .with("id", level_id(node, number))
        .with("target", node.as_str())
        .with("index", number.to_string())
        .with("devices", devices)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The levels after a change, as `1a 2b`: each with its number and its device.
    fn changed(before: &str, devices: &str) -> String {
        let node = NodeName::new("db1").unwrap();
        let existing = before.split_whitespace().map(|it| level(&node, it[..1].parse().unwrap(), it[1..].to_owned()));
        let topology = Element::new("fencing-topology").with_children(existing);
        let levels: Vec<Vec<String>> = devices.chars().map(|device| vec![device.to_string()]).collect();
        let after = elements(&Element::new("configuration").with_children([topology]), &node, &levels);
        let after = after.iter().map(|it| format!("{}{}", &it.id()["db1-level-".len()..], it.attributes["devices"]));
        after.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_level_keeps_its_number_while_the_order_allows_it() {
        assert_eq!(changed("", "abc"), "1a 2b 3c");
        assert_eq!(changed("1a 2b 3c", "bc"), "2b 3c");
        assert_eq!(changed("1a 3c", "abc"), "1a 2b 3c");
        assert_eq!(changed("1a 2b", "ba"), "2b 3a");
        assert_eq!(changed("1a 2b", "cab"), "1c 2a 3b");
        assert_eq!(changed("8a 9b", "ba"), "1b 8a", "there is no level 10");
    }
}
