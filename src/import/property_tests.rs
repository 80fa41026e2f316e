//! Changes the files of an import at random, and checks that the result is a valid spec that loses nothing silently.
//!
//! The seed is fixed. `PROPTEST_RNG_SEED` and `PROPTEST_CASES` try other cases.

use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;
use roxmltree::{Document, Node};

use super::{Draft, SecretFiles, from_files};
use crate::model::{ImportResult, Source};
use crate::spec;

const CIB: &str = include_str!("fixtures/cib.xml");
const VOLUMES: &str = include_str!("fixtures/volumes.xml");
const CLUSTER_CONF: &str = include_str!("fixtures/cluster.conf");

/// The files of each import. The tests change the first one.
const INPUTS: [&[&str]; 4] = [&[CIB, VOLUMES], &[VOLUMES, CIB], &[VOLUMES], &[CLUSTER_CONF]];

/// The name of what a test adds to a file.
const MARKER: &str = "zebra";

/// Values that are special for one of the importers, for a rule or for YAML.
const VALUES: &str = "| |0|1|3|-1|4294967296|false|off|on|null|INFINITY|-INFINITY|Stopped|stop|monitor|1h|a b|a: b|#|\u{e4}|1st|\
    _x|/|/a/../b|/home|mx1|MX1|mx1.example.com|mx1:/a|::1|127.0.0.1|10.4.1.25|fs1|fs2|pdu|imap|vip|spool|bricklayer|watchdog|\
    stonith|systemd|lsb|remote|port|action|password|ordered|target-role|Disperse|Distribute|fence_sbd|fence_kdump|disable";

#[derive(Clone, Debug)]
enum Edit {
    Remove,
    Repeat,
    CopyInto(Index),
    RemoveAttribute(Index),
    /// Sets one of the attributes, or the text of an element without any.
    Set(Index, &'static str),
}

fn edits() -> impl Strategy<Value = Vec<(Index, Edit)>> {
    let edit = prop_oneof![
        1 => Just(Edit::Remove),
        1 => Just(Edit::Repeat),
        1 => any::<Index>().prop_map(Edit::CopyInto),
        1 => any::<Index>().prop_map(Edit::RemoveAttribute),
        5 => (any::<Index>(), select(VALUES.split('|').collect::<Vec<_>>())).prop_map(|(at, it)| Edit::Set(at, it)),
    ];
    prop::collection::vec((any::<Index>(), edit), 0..6)
}

fn elements<'a>(document: &'a Document<'a>) -> Vec<Node<'a, 'a>> {
    document.descendants().filter(Node::is_element).collect()
}

fn replaced(text: &str, range: std::ops::Range<usize>, new: &str) -> String {
    [&text[..range.start], new, &text[range.end..]].concat()
}

/// Adds `child` at the end of `parent`.
fn with_child(text: &str, parent: Node<'_, '_>, child: &str) -> String {
    let (end, close) = (parent.range().end, format!("</{}>", parent.tag_name().name()));
    let start = end - if text[..end].ends_with("/>") { 2 } else { close.len() };
    replaced(text, start..end, &[if end - start == 2 { ">" } else { "" }, child, &close].concat())
}

fn edited(text: &str, (at, edit): &(Index, Edit)) -> String {
    let document = Document::parse(text).unwrap();
    let all = elements(&document);
    let element = *at.get(&all);
    let (own, attributes) = (&text[element.range()], element.attributes().collect::<Vec<_>>());
    match edit {
        Edit::Remove | Edit::Repeat if element == document.root_element() => text.to_owned(),
        Edit::Remove => replaced(text, element.range(), ""),
        Edit::Repeat => replaced(text, element.range(), &own.repeat(2)),
        Edit::CopyInto(parent) => with_child(text, *parent.get(&all), own),
        Edit::RemoveAttribute(_) if attributes.is_empty() => text.to_owned(),
        Edit::RemoveAttribute(which) => replaced(text, which.get(&attributes).range(), ""),
        Edit::Set(_, value) if attributes.is_empty() => match element.first_child().filter(Node::is_text) {
            Some(content) => replaced(text, content.range(), value),
            None => text.to_owned(),
        },
        Edit::Set(which, value) => replaced(text, which.get(&attributes).range_value(), value),
    }
}

/// Starts each element on a line of its own, so that a line of the report identifies it.
fn one_per_line(text: &str) -> String {
    text.replace('<', "\n<").replace("\n</", "</")
}

fn import(first: &str, others: &[&str]) -> Option<Draft> {
    let texts = std::iter::once(first).chain(others.iter().copied());
    let files: Vec<_> = texts.zip(0..).map(|(text, n)| Source { name: n.to_string(), text: text.to_owned() }).collect();
    from_files(&files, SecretFiles::new("s")).ok()
}

/// What the report says about the line of an element, unless it was imported.
fn remarks(draft: &Draft, element: Node<'_, '_>) -> Vec<(ImportResult, String)> {
    let line = Some(element.document().text_pos_at(element.range().start).row as usize);
    let own = draft.elements.iter().filter(|it| it.file.as_deref() == Some("0") && it.line == line);
    own.filter_map(|it| Some((it.result, format!("{}: {}", it.element, it.reason.as_ref()?)))).collect()
}

/// Whether the report says that the spec lacks the element, or one that contains it.
fn is_left_out(draft: &Draft, element: Node<'_, '_>) -> bool {
    let mut all = element.ancestors().filter(Node::is_element).flat_map(|it| remarks(draft, it));
    all.any(|(result, text)| result > ImportResult::Changed && !text.starts_with("attribute "))
}

/// Whether an element configures the cluster. The others are its status, or the envelope of a reply of `gluster`.
fn is_configuration(element: &Node<'_, '_>) -> bool {
    let is_in = |name: &str| element.ancestors().any(|above| above.has_tag_name(name));
    !is_in("status") && (is_in("volume") || !element.document().root_element().has_tag_name("cliOutput"))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn an_import_gives_a_valid_spec_or_an_error(input in select(&INPUTS), edits in edits()) {
        let text = edits.iter().fold(input[0].to_owned(), |text, edit| edited(&text, edit));
        let Some(draft) = import(&text, &input[1..]) else { return Ok(()) };
        let written = spec::write(&draft.spec, &draft.comments);
        let loaded = spec::from_bytes("new.yaml", written.clone().into_bytes());
        prop_assert!(loaded.spec.as_ref() == Some(&draft.spec), "{text}\n{written}\n{:#?}", loaded.findings);
        for element in &draft.elements {
            prop_assert_eq!(element.reason.is_none(), element.result == ImportResult::Imported, "{:?}", element);
        }
    }

    #[test]
    fn an_added_attribute_or_element_is_imported_or_reported(
        input in select(&INPUTS),
        edits in edits(),
        at: Index,
        addition in select(&[" zebra=\"1\"", " zebra=\"\"", "\n<zebra/>", "\n<nvpair name=\"zebra\" value=\"1\"/>"]),
    ) {
        let before = one_per_line(&edits.iter().fold(input[0].to_owned(), |text, edit| edited(&text, edit)));
        let document = Document::parse(&before).unwrap();
        let candidates: Vec<_> = elements(&document).into_iter().filter(is_configuration).collect();
        prop_assume!(!candidates.is_empty());
        let element = *at.get(&candidates);
        let after_name = element.range().start + 1 + element.tag_name().name().len();
        let text = if addition.starts_with(' ') {
            replaced(&before, after_name..after_name, addition)
        } else {
            with_child(&before, element, addition)
        };
        let Some(draft) = import(&text, &input[1..]) else { return Ok(()) };
        let is_named = format!("{:?} {:?}", draft.spec, draft.elements).contains(MARKER);
        prop_assert!(is_named || is_left_out(&draft, element), "{text}\n{:#?}", draft.elements);
    }
}

/// Whether an attribute only names an element, or counts the changes of the file.
fn is_bookkeeping(element: Node<'_, '_>, attribute: &str) -> bool {
    let is_label = element.has_tag_name("method") || element.ancestors().skip(1).any(|it| it.has_tag_name("service"));
    ["id", "config_version", "epoch", "num_updates", "admin_epoch", "validate-with"].contains(&attribute)
        || (attribute == "name" && is_label)
}

#[test]
fn each_attribute_has_an_effect_on_the_import_or_is_reported() {
    let outcome = |draft: Draft| {
        let results: Vec<_> = draft.elements.into_iter().map(|it| (it.line, it.result, it.reason)).collect();
        (draft.spec, draft.secrets, results, draft.suggestions)
    };
    let mut lost = Vec::new();
    for input in [INPUTS[0], INPUTS[3]] {
        let text = one_per_line(input[0]);
        let (document, draft) = (Document::parse(&text).unwrap(), import(&text, &input[1..]).unwrap());
        let unchanged = Some(outcome(draft.clone()));
        for element in elements(&document) {
            assert!(!is_left_out(&draft, element), "{:?}", remarks(&draft, element));
            for attribute in element.attributes().filter(|it| !is_bookkeeping(element, it.name())) {
                let is_reported = remarks(&draft, element).iter().any(|(_, text)| text.contains(attribute.name()));
                let with = |value| import(&replaced(&text, attribute.range_value(), value), &input[1..]).map(outcome);
                if !is_reported && ["7", "0"].into_iter().all(|value| with(value) == unchanged) {
                    lost.push(format!("{} of {}", attribute.name(), element.tag_name().name()));
                }
            }
        }
    }
    assert_eq!(lost, [""; 0]);
}
