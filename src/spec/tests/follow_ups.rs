//! Checks that a value that cannot be read causes no errors in the parts that refer to it.

use crate::model::Severity;
use crate::spec::yaml_tree::YamlNode;
use crate::spec::{from_bytes, templates, yaml_parser};

fn scalars<'a>(node: &'a YamlNode, found: &mut Vec<&'a YamlNode>) {
    found.extend(node.text().map(|_| node));
    node.items().iter().chain(node.entries().iter().map(|it| &it.value)).for_each(|it| scalars(it, found));
}

#[test]
fn each_unreadable_value_of_an_office_is_one_error() {
    let add = |text: String, name| templates::add(&text, name, &templates::Surroundings::default()).unwrap();
    let short = templates::names().filter(|it| *it != templates::COMPOSE).fold(templates::simulated_nodes("c"), add);
    let mut follow_ups = Vec::new();
    for text in [include_str!("office.yaml"), &short] {
        let (root, mut values) = (yaml_parser::parse(text).0.unwrap(), Vec::new());
        scalars(&root, &mut values);
        for value in values.iter().filter(|it| it.text().is_some_and(|it| !it.contains('\n'))) {
            let broken = [&text[..value.at.start], "[[x]]", &text[value.at.end..]].concat();
            let findings = from_bytes("c.yaml", broken.into_bytes()).findings.into_iter();
            let errors = findings.filter(|it| it.finding.severity == Severity::Error && it.at.line != value.at.line);
            follow_ups
                .extend(errors.map(|it| format!("{:?}: {} {}", value.text(), it.finding.code, it.finding.message)));
        }
    }
    assert_eq!(follow_ups, [""; 0]);
}
