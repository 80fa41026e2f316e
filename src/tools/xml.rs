//! XML elements that can be changed and written, which bricklayer needs for the CIB. Other XML is only read, with
//! roxmltree.
//!
//! [`Element`] has no text and no comments. Pacemaker's documents have no text between their tags.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::iter::{from_fn, repeat_n};
use std::ops::Range;

use roxmltree::Document;

/// The deepest XML nesting that is parsed, to protect the stack. Real programs print at most a dozen levels.
pub const MAX_DEPTH: usize = 64;

/// Parses the XML output of a program.
///
/// # Errors
/// If the text is not XML, or if it is nested so deeply that parsing it could overflow the stack. A single faulty node
/// must not crash a `bricklayer watch` that handles many clusters.
pub fn parse(text: &str) -> Result<Document<'_>, String> {
    if markup(text).any(|markup| markup.depth > MAX_DEPTH) {
        return Err(format!("XML with more than {MAX_DEPTH} levels"));
    }
    Document::parse(text).map_err(|error| error.to_string())
}

/// A part of XML from `<` to `>`.
pub struct Markup {
    pub kind: MarkupKind,
    pub range: Range<usize>,
    /// The number of elements that are open after it.
    pub depth: usize,
    pub attributes: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum MarkupKind {
    Start,
    End,
    /// An element without content: `<a/>`.
    Empty,
    /// A comment, a declaration or character data.
    Other,
}

/// Finds the markup in `text` without recursion or allocation, so that limits can be checked before parsing. For
/// invalid XML, the result can be wrong, but then the parser fails.
pub fn markup(text: &str) -> impl Iterator<Item = Markup> {
    let (mut end, mut depth) = (0, 0_usize);
    from_fn(move || {
        let start = end + text[end..].find('<')?;
        let rest = &text[start..];
        let until = |open: &str, close: &str| {
            let content = rest.strip_prefix(open)?;
            Some(content.find(close).map_or(rest.len(), |at| open.len() + at + close.len()))
        };
        let special = match rest.as_bytes().get(1) {
            Some(b'!') => until("<!--", "-->").or_else(|| until("<![CDATA[", "]]>")).or_else(|| until("<!", ">")),
            Some(b'?') => until("<?", "?>"),
            _ => None,
        };
        let (length, attributes) = special.map_or_else(|| measure_tag(rest), |length| (length, 0));
        let kind = match rest.as_bytes()[..length] {
            _ if special.is_some() => MarkupKind::Other,
            [_, b'/', ..] => MarkupKind::End,
            [.., b'/', b'>'] => MarkupKind::Empty,
            _ => MarkupKind::Start,
        };
        depth = (depth + usize::from(kind == MarkupKind::Start)).saturating_sub(usize::from(kind == MarkupKind::End));
        end = start + length;
        Some(Markup { kind, range: start..end, depth, attributes })
    })
}

/// The length of the tag at the start of `text`, and the number of its attributes. A `>` in a value does not end it.
fn measure_tag(text: &str) -> (usize, usize) {
    let (mut bytes, mut attributes) = (text.bytes().enumerate(), 0);
    while let Some((at, delimiter)) = bytes.find(|(_, byte)| matches!(byte, b'>' | b'"' | b'\'')) {
        if delimiter == b'>' {
            return (at + 1, attributes);
        }
        attributes += 1;
        bytes.find(|(_, byte)| *byte == delimiter);
    }
    (text.len(), attributes)
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Element {
    pub name: String,
    pub attributes: BTreeMap<String, String>,
    pub children: Vec<Element>,
}

impl Element {
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self { name: name.to_owned(), attributes: BTreeMap::new(), children: Vec::new() }
    }

    /// Sets an attribute.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<String>) -> Self {
        self.attributes.insert(name.to_owned(), value.into());
        self
    }

    #[must_use]
    pub fn with_children(mut self, children: impl IntoIterator<Item = Element>) -> Self {
        self.children.extend(children);
        self
    }

    /// Copies an element from a parsed document.
    #[must_use]
    pub fn of(node: roxmltree::Node<'_, '_>) -> Self {
        Self {
            name: node.tag_name().name().to_owned(),
            attributes: node.attributes().map(|a| (a.name().to_owned(), a.value().to_owned())).collect(),
            children: node.children().filter(roxmltree::Node::is_element).map(Self::of).collect(),
        }
    }

    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.attributes.get(name).map(String::as_str)
    }

    /// The attribute `id`, which every object in the configuration of a CIB has.
    #[must_use]
    pub fn id(&self) -> &str {
        self.get("id").unwrap_or_default()
    }

    /// The children with this name.
    pub fn each<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Element> {
        self.children.iter().filter(move |child| child.name == name)
    }

    /// The first child with this name.
    #[must_use]
    pub fn child(&self, name: &str) -> Option<&Element> {
        self.children.iter().find(|child| child.name == name)
    }

    /// The first child with this name. Adds it if it does not exist.
    pub fn child_mut(&mut self, name: &str) -> &mut Element {
        let index = self.children.iter().position(|child| child.name == name).unwrap_or_else(|| {
            self.children.push(Self::new(name));
            self.children.len() - 1
        });
        &mut self.children[index]
    }

    fn write(&self, f: &mut fmt::Formatter<'_>, depth: usize) -> fmt::Result {
        let indent = || repeat_n("  ", depth);
        indent().chain(["<", &self.name]).try_for_each(|part| f.write_str(part))?;
        for (name, value) in &self.attributes {
            [" ", name, "=\"", &escaped(value), "\""].into_iter().try_for_each(|part| f.write_str(part))?;
        }
        if self.children.is_empty() {
            return f.write_str("/>\n");
        }
        f.write_str(">\n")?;
        for child in &self.children {
            child.write(f, depth + 1)?;
        }
        indent().chain(["</", &self.name, ">\n"]).try_for_each(|part| f.write_str(part))
    }
}

impl fmt::Display for Element {
    /// Writes each tag on its own line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, 0)
    }
}

/// Escapes the value of an attribute. XML parsers would replace an unescaped line break or tab with a space.
fn escaped(value: &str) -> Cow<'_, str> {
    if !value.bytes().any(|byte| matches!(byte, b'&' | b'<' | b'>' | b'"' | b'\n' | b'\r' | b'\t')) {
        return value.into();
    }
    let mut text = String::with_capacity(value.len());
    for c in value.chars() {
        match c {
            '&' => text.push_str("&amp;"),
            '<' => text.push_str("&lt;"),
            '>' => text.push_str("&gt;"),
            '"' => text.push_str("&quot;"),
            '\n' => text.push_str("&#10;"),
            '\r' => text.push_str("&#13;"),
            '\t' => text.push_str("&#9;"),
            c => text.push(c),
        }
    }
    text.into()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn xml_that_could_overflow_the_stack_is_rejected_before_it_is_parsed() {
        let nested = |levels: usize| "<a>".repeat(levels) + &"</a>".repeat(levels);
        assert!(parse(&nested(MAX_DEPTH)).is_ok());
        for levels in [MAX_DEPTH + 1, 20_000, 1_000_000] {
            assert!(parse(&nested(levels)).is_err_and(|error| error.contains("levels")), "{levels}");
        }
        for start in ["<?pi '?>", "<!--> <a b=' -->"] {
            assert!(parse(&(start.to_owned() + &nested(100_000))).is_err(), "{start} hides nothing");
        }
        let flat = format!("<a>{}</a>", "<b c=\"/>\" d='<'/><!-- <x> --><![CDATA[<x>]]><e f=\">\"></e>".repeat(1000));
        assert!(parse(&flat.replace("d='<'", "")).is_ok());
    }

    proptest! {
        #[test]
        fn attribute_values_survive_writing_and_parsing(value in "[\\PC\n\t\r]*") {
            let element = Element::new("a").with("v", value).with_children([Element::new("b")]);
            let text = element.to_string();
            let document = roxmltree::Document::parse(&text).unwrap();
            prop_assert_eq!(Element::of(document.root_element()), element);
        }
    }
}
