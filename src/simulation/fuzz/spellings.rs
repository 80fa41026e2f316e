//! Writes random specs in the other ways that YAML 1.2 allows, and checks that each gives the same spec.

use std::collections::BTreeMap;

use granit_parser::{Event, Parser, ScalarStyle};

use crate::input::tests::in_every_encoding;
use crate::simulation::pacemaker_gen::{Edit, SpecTemplate};
use crate::simulation::seeds::{Rng, check_seeds};
use crate::simulation::spec_gen;
use crate::spec;

/// The keys whose values are numbers or booleans. In other places, `0x2` and `TRUE` are text.
const TYPED_KEYS: [&str; 7] = ["id", "replica", "arbiter", "disperse", "redundancy", "lockstep", "allowRootPartition"];

struct Speller<'a> {
    rng: &'a mut Rng,
    events: std::vec::IntoIter<Event<'a>>,
    /// The number of the anchor of each text that has one.
    anchors: BTreeMap<String, usize>,
}

impl Speller<'_> {
    /// Writes the next value, which belongs to `key`. In a flow collection, `indent` is `None`. Returns `None` at the
    /// end of a collection.
    fn value(&mut self, key: &str, indent: Option<usize>) -> Option<String> {
        let event = self.events.next()?;
        let inner = indent.filter(|_| self.rng.chance(70)).map(|indent| indent + 1 + self.rng.below(4));
        let (items, brackets): (Vec<String>, _) = match event {
            Event::Scalar(text, style, ..) => return Some(self.scalar(key, &text, style)),
            Event::SequenceStart(..) => {
                let dash = if inner.is_some() { "- " } else { "" };
                (std::iter::from_fn(|| Some(format!("{dash}{}", self.value("", inner)?))).collect(), ["[", "]"])
            }
            Event::MappingStart(..) => (std::iter::from_fn(|| self.entry(inner)).collect(), ["{", "}"]),
            _ => return None,
        };
        let comment = *self.rng.pick(&["", "", " # “a”: *b", "  \n"]);
        Some(match inner {
            Some(inner) if !items.is_empty() => items
                .iter()
                .flat_map(|item| [comment.to_owned(), "\n".to_owned(), " ".repeat(inner), item.clone()])
                .collect(),
            _ => {
                let comma = if !items.is_empty() && self.rng.chance(20) { ", " } else { "" };
                [brackets[0], &items.join(", "), comma, brackets[1]].concat()
            }
        })
    }

    fn entry(&mut self, indent: Option<usize>) -> Option<String> {
        let Event::Scalar(key, ..) = self.events.next()? else { return None };
        let written = if self.rng.chance(20) { format!("\"{key}\"") } else { key.to_string() };
        let value = self.value(&key, indent)?;
        Some(match indent {
            Some(indent) if self.rng.chance(10) => format!("? {written}\n{}: {value}", " ".repeat(indent)),
            _ => format!("{written}{} {value}", self.rng.pick(&[":", ":", " :", ":  "])),
        })
    }

    fn scalar(&mut self, key: &str, text: &str, style: ScalarStyle) -> String {
        if TYPED_KEYS.contains(&key) && style == ScalarStyle::Plain {
            let forms = match (text.parse::<u32>(), text.parse::<bool>()) {
                (Ok(n), _) => vec![format!("+{n}"), format!("{n:#x}"), format!("{n:#o}"), format!("!!int '{n}'")],
                (_, Ok(_)) => {
                    vec![text.to_uppercase(), text[..1].to_uppercase() + &text[1..], format!("!!bool {text}")]
                }
                _ => vec![text.to_owned()],
            };
            return self.rng.pick(&forms).clone();
        }
        if style == ScalarStyle::Plain && text.parse::<u32>().is_ok() {
            return text.to_owned();
        }
        if let Some(anchor) = self.anchors.get(text) {
            return format!("*a{anchor} ");
        }
        let is_path = matches!(key, "path" | "dataDir") || (key.is_empty() && text.contains(":/"));
        let slash = if is_path && self.rng.chance(30) { "/" } else { "" };
        let quoted = format!("'{}{slash}'", text.replace('\'', "''"));
        match self.rng.below(8) {
            0 => format!("!!str {quoted}"),
            1 => {
                format!("\"{}\"", text.chars().map(|c| format!("\\U{:08x}", u32::from(c))).collect::<Vec<_>>().concat())
            }
            2 if slash.is_empty() => {
                self.anchors.insert(text.to_owned(), self.anchors.len());
                format!("&a{} {quoted}", self.anchors[text])
            }
            _ => quoted,
        }
    }
}

#[test]
fn every_spelling_and_encoding_gives_the_same_spec() {
    check_seeds(40, &[], "every_spelling_and_encoding_gives_the_same_spec", |seed| {
        let rng = &mut Rng::new(seed);
        let random = if rng.chance(50) { spec_gen::spec(rng) } else { SpecTemplate::random(rng, Edit::None).spec() };
        let clean = spec::write(&random, &Vec::new());
        let events = Parser::new_from_str(&clean).map(|event| event.unwrap().0).skip_while(|event| !event.is_node());
        let mut speller = Speller { rng, events: events.collect::<Vec<_>>().into_iter(), anchors: BTreeMap::new() };
        let root = speller.value("", Some(0)).expect("a spec is a map");
        let before = *rng.pick(&["", "---\n", "%YAML 1.2\n---\n", "---\n# nothing\n---\n"]);
        let after = *rng.pick(&["", "\n", "\n...\n", "\n---\n", "\n--- ~\n...\n"]);
        let text = [before, &root, after].concat().replace('\n', rng.pick::<&str>(&["\n", "\r\n", "\r"]));
        let loaded = spec::from_bytes("other.yaml", rng.pick(&in_every_encoding(&text)).clone());
        let expected = spec::from_bytes("clean.yaml", clean.into_bytes()).spec.expect("the random spec is valid");
        if loaded.spec == Some(expected) {
            Ok(())
        } else {
            Err(format!("{:?}\n{}", loaded.findings, loaded.source.text))
        }
    });
}
