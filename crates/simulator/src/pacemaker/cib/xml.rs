//! XML elements as Pacemaker stores and prints them: attributes keep their order, and each level is indented by two
//! spaces.
//!
//! Elements of the CIB have no text. In the output of programs, an element has either text or children.

use std::borrow::Cow;
use std::fmt::{Display, Write};
use std::iter::repeat_n;

use serde::{Deserialize, Serialize};

/// The name of an element or attribute. Only parsed names are allocated.
type Name = Cow<'static, str>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Element {
    pub name: Name,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attributes: Vec<(Name, String)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub children: Vec<Element>,
    /// The element's text content. Only for output: [`Element::parse`] ignores text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}

impl Element {
    #[must_use]
    pub fn new(name: &'static str) -> Self {
        Self { name: name.into(), ..Self::default() }
    }

    #[must_use]
    pub fn text(name: &'static str, text: &str) -> Self {
        Self { text: Some(text.to_owned()), ..Self::new(name) }
    }

    #[must_use]
    #[allow(clippy::needless_pass_by_value, reason = "callers pass temporary values")]
    pub fn with(mut self, name: &'static str, value: impl Display) -> Self {
        self.attributes.push((name.into(), value.to_string()));
        self
    }

    #[must_use]
    pub fn with_optional(self, name: &'static str, value: Option<impl Display>) -> Self {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }

    #[must_use]
    pub fn with_children(mut self, children: impl IntoIterator<Item = Self>) -> Self {
        self.children.extend(children);
        self
    }

    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.attributes.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// The `id` attribute, or an empty string.
    #[must_use]
    pub fn id(&self) -> &str {
        self.get("id").unwrap_or_default()
    }

    pub fn children_named<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Self> {
        self.children.iter().filter(move |child| child.name == name)
    }

    #[must_use]
    pub fn child(&self, name: &str) -> Option<&Self> {
        self.children.iter().find(|child| child.name == name)
    }

    /// The first child with this name, which is added if there is none.
    pub fn child_mut(&mut self, name: &'static str) -> &mut Self {
        let place = self.children.iter().position(|child| child.name == name).unwrap_or_else(|| {
            self.children.push(Self::new(name));
            self.children.len() - 1
        });
        &mut self.children[place]
    }

    /// Visits the element and everything in it.
    pub fn walk(&self, visit: &mut impl FnMut(&Self)) {
        visit(self);
        for child in &self.children {
            child.walk(visit);
        }
    }

    /// Parses an element with everything in it.
    ///
    /// # Errors
    /// If `text` is not XML.
    pub fn parse(text: &str) -> Result<Self, String> {
        let document = roxmltree::Document::parse(text).map_err(|error| error.to_string())?;
        Ok(Self::from_node(document.root_element()))
    }

    fn from_node(node: roxmltree::Node<'_, '_>) -> Self {
        Self {
            name: node.tag_name().name().to_owned().into(),
            attributes: node.attributes().map(|at| (at.name().to_owned().into(), at.value().to_owned())).collect(),
            children: node.children().filter(roxmltree::Node::is_element).map(Self::from_node).collect(),
            text: None,
        }
    }

    #[must_use]
    pub fn print(&self) -> String {
        let mut text = String::new();
        self.print_indented(0, &mut text);
        text
    }

    pub(super) fn print_indented(&self, depth: usize, text: &mut String) {
        let indent = || repeat_n("  ", depth);
        text.extend(indent().chain(["<", &self.name]));
        for (name, value) in &self.attributes {
            text.extend([" ", name, "=\"", &escape(value), "\""]);
        }
        if let Some(inner) = &self.text {
            text.extend([">", &escape(inner), "</", &self.name, ">\n"]);
            return;
        }
        if self.children.is_empty() {
            *text += "/>\n";
            return;
        }
        *text += ">\n";
        for child in &self.children {
            child.print_indented(depth + 1, text);
        }
        text.extend(indent().chain(["</", &self.name, ">\n"]));
    }
}

/// An attribute that is printed without a copy of its value.
pub(super) type Attribute<'a> = (&'static str, &'a dyn Display);

/// Prints a large document like [`Element::print`], without building its elements first.
#[derive(Default)]
pub(super) struct Printer {
    pub(super) text: String,
    depth: usize,
}

impl Printer {
    /// Prints an element without children.
    pub(super) fn leaf(&mut self, name: &str, attributes: &[Attribute<'_>]) {
        self.element(name, attributes, |_| {});
    }

    pub(super) fn element(&mut self, name: &str, attributes: &[Attribute<'_>], children: impl FnOnce(&mut Self)) {
        let indent = repeat_n("  ", self.depth);
        self.text.extend(indent.clone().chain(["<", name]));
        for attribute in attributes {
            self.attribute(attribute);
        }
        self.text += ">\n";
        let content_start = self.text.len();
        self.depth += 1;
        children(self);
        self.depth -= 1;
        if self.text.len() == content_start {
            self.text.insert(content_start - ">\n".len(), '/');
        } else {
            self.text.extend(indent.chain(["</", name, ">\n"]));
        }
    }

    fn attribute(&mut self, (name, value): &Attribute<'_>) {
        self.text.extend([" ", name, "=\""]);
        let start = self.text.len();
        _ = write!(self.text, "{value}");
        if let Cow::Owned(escaped) = escape(&self.text[start..]) {
            self.text.replace_range(start.., &escaped);
        }
        self.text.push('"');
    }
}

fn escape(value: &str) -> Cow<'_, str> {
    if !value.bytes().any(|byte| matches!(byte, b'&' | b'<' | b'>' | b'"')) {
        return value.into();
    }
    value.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;").into()
}
