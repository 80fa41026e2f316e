//! A sentence that knows which of its words name a node or another object.
//!
//! Views shorten and merge sentences: they print the same step on thirty nodes as one line, or leave out a node that
//! has a column of its own. They do that by the parts, so a planner can reword a sentence freely.

use std::borrow::Cow;
use std::fmt::{self, Write};
use std::ops::Deref;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Serialize, Serializer};

use super::{NodeName, ServiceName, Subject, SubjectKind, VolumeName};

/// In JSON, it is a string.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sentence {
    text: String,
    parts: Vec<Phrase>,
}

/// Spaces separate the parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Phrase {
    Words(String),
    Node(NodeName),
    /// A preposition and the node where something happens: `on node01`.
    Place(&'static str, NodeName),
    /// `service db`
    Object(Subject),
    /// `of service db`
    Owner(Subject),
    /// The address under which a node is known: `as node01m`.
    Address(String),
    /// `corosync, pacemaker`
    List(Vec<String>),
}

impl Phrase {
    #[must_use]
    pub fn node(&self) -> Option<&NodeName> {
        match self {
            Self::Node(node) | Self::Place(_, node) => Some(node),
            _ => None,
        }
    }
}

impl fmt::Display for Phrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Words(words) => f.write_str(words),
            Self::Node(node) => write!(f, "{node}"),
            Self::Place(preposition, node) => write!(f, "{preposition} {node}"),
            Self::Object(subject) => write!(f, "{subject}"),
            Self::Owner(subject) => write!(f, "of {subject}"),
            Self::Address(address) => write!(f, "as {address}"),
            Self::List(entries) => f.write_str(&entries.join(", ")),
        }
    }
}

impl Sentence {
    pub fn new(words: impl Into<String>) -> Self {
        Self::default().words(words)
    }

    /// A sentence that begins with `service NAME`.
    #[must_use]
    pub fn about(service: &ServiceName) -> Self {
        Self::default().with(Phrase::Object(Subject::new(SubjectKind::Service, service)))
    }

    #[must_use]
    pub fn with(mut self, part: Phrase) -> Self {
        let space = if self.parts.is_empty() { "" } else { " " };
        _ = write!(self.text, "{space}{part}");
        self.parts.push(part);
        self
    }

    #[must_use]
    pub fn words(self, words: impl Into<String>) -> Self {
        self.with(Phrase::Words(words.into()))
    }

    #[must_use]
    pub fn node(self, node: &NodeName) -> Self {
        self.with(Phrase::Node(node.clone()))
    }

    #[must_use]
    pub fn on(self, node: &NodeName) -> Self {
        self.with(Phrase::Place("on", node.clone()))
    }

    #[must_use]
    pub fn of_service(self, service: &ServiceName) -> Self {
        self.with(Phrase::Owner(Subject::new(SubjectKind::Service, service)))
    }

    #[must_use]
    pub fn of_volume(self, volume: &VolumeName) -> Self {
        self.with(Phrase::Owner(Subject::new(SubjectKind::Volume, volume)))
    }

    #[must_use]
    pub fn parts(&self) -> &[Phrase] {
        &self.parts
    }

    #[must_use]
    pub fn names(&self, node: &str) -> bool {
        self.parts.iter().filter_map(Phrase::node).any(|it| it.as_str() == node)
    }

    #[must_use]
    pub fn without(&self, is_left_out: impl Fn(&Phrase) -> bool) -> Self {
        self.parts.iter().filter(|part| !is_left_out(part)).cloned().collect()
    }
}

impl FromIterator<Phrase> for Sentence {
    fn from_iter<Parts: IntoIterator<Item = Phrase>>(parts: Parts) -> Self {
        parts.into_iter().fold(Self::default(), Self::with)
    }
}

impl From<String> for Sentence {
    fn from(words: String) -> Self {
        Self::new(words)
    }
}

impl From<&str> for Sentence {
    fn from(words: &str) -> Self {
        Self::new(words)
    }
}

impl Deref for Sentence {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl PartialEq<&str> for Sentence {
    fn eq(&self, text: &&str) -> bool {
        self.text == *text
    }
}

impl fmt::Display for Sentence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text)
    }
}

impl Serialize for Sentence {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text)
    }
}

impl JsonSchema for Sentence {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        String::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        String::json_schema(generator)
    }
}
