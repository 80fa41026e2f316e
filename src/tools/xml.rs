//! XML elements that can be changed and written, which bricklayer needs for the CIB. Other XML is only read, with
//! roxmltree.
//!
//! [`Element`] has no text and no comments. Pacemaker's documents have no text between their tags.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::iter::repeat_n;

use roxmltree::Document;

/// The deepest XML nesting that is parsed, to protect the stack. Real programs print at most a dozen levels.
const MAX_DEPTH: usize = 64;

/// Parses the XML output of a program.
///
/// # Errors
/// If the text is not XML, or if it is nested so deeply that parsing it could overflow the stack. A single faulty node
/// must not crash a `bricklayer watch` that handles many clusters.
pub fn parse(text: &str) -> Result<Document<'_>, String> {
    if is_too_deep(text) {
        return Err(format!("XML with more than {MAX_DEPTH} levels"));
    }
    Document::parse(text).map_err(|error| error.to_string())
}

/// Whether elements are nested so deeply that parsing `text` could overflow the stack.
#[must_use]
pub fn is_too_deep(text: &str) -> bool {
    is_deeper_than(text, MAX_DEPTH)
}

/// Whether elements are nested deeper than `max` levels. This does not use recursion. For invalid XML, the result can
/// be wrong, but then the parser fails.
fn is_deeper_than(text: &str, max: usize) -> bool {
    let mut depth = 0_usize;
    let mut rest = text;
    while let Some((_, markup)) = rest.split_once('<') {
        let until = |end| markup.split_once(end).unwrap_or((markup, ""));
        let (tag, after) = if markup.starts_with("!--") {
            until("-->")
        } else if markup.starts_with("![CDATA[") {
            until("]]>")
        } else {
            split_tag(markup)
        };
        match tag.as_bytes().first() {
            Some(b'/') => depth = depth.saturating_sub(1),
            Some(b'!' | b'?') => {}
            _ if tag.ends_with('/') => {}
            _ => depth += 1,
        }
        if depth > max {
            return true;
        }
        rest = after;
    }
    false
}

/// Splits the text after a `<` into the tag and the rest. A `>` in an attribute value does not end the tag.
fn split_tag(markup: &str) -> (&str, &str) {
    let mut bytes = markup.bytes().enumerate();
    while let Some((at, delimiter)) = bytes.find(|(_, byte)| matches!(byte, b'>' | b'"' | b'\'')) {
        if delimiter == b'>' {
            return (&markup[..at], &markup[at + 1..]);
        }
        bytes.find(|(_, byte)| *byte == delimiter);
    }
    (markup, "")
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
