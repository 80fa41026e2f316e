//! Parses YAML into a tree, and rejects the features of YAML that surprise people.
//!
//! Anchors, aliases, merge keys, tags and additional documents are rejected, because they hide what a spec really
//! contains. Size and depth are limited, because a spec may come from an untrusted source.
//!
//! # Guarantees
//! Invalid input never causes a panic or a stack overflow. Time and memory are proportional to the size of the file.

use granit_parser::{Event, Parser, ScalarStyle, Span};

use super::yaml_tree::{YamlEntry, YamlMap, YamlNode, YamlValue};
use crate::model::{Finding, Located, Position, Severity, SpecPath};

/// The maximum size of a spec in bytes.
pub const MAX_SIZE: usize = 1024 * 1024;

/// How deeply lists and maps can be nested. A valid spec needs six levels.
const MAX_DEPTH: usize = 16;

/// A file that is not valid text.
pub(super) struct InvalidText {
    /// The text up to the first invalid byte.
    pub text: String,
    pub finding: Located,
}

/// Decodes a file as UTF-8 text without control characters.
pub(super) fn decode(bytes: Vec<u8>) -> Result<String, Box<InvalidText>> {
    let invalid = |text: String, at, code, message, hint| {
        Err(Box::new(InvalidText { text, finding: located_error(at, code, message, hint) }))
    };
    if bytes.len() > MAX_SIZE {
        let message = "the file is larger than 1 MiB";
        return invalid(String::new(), Position::first(), "too-large", message, "write one file for each cluster");
    }
    let text = match String::from_utf8(bytes) {
        Ok(text) => text,
        Err(error) => {
            let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
            let text = String::from_utf8_lossy(valid).into_owned();
            let at = position_at(&text, text.len());
            return invalid(text, at, "not-utf8", "the file is not valid UTF-8 from here on", "save it as UTF-8");
        }
    };
    if text.starts_with('\u{feff}') {
        let message = "the file starts with a byte order mark";
        return invalid(
            text,
            Position::first(),
            "byte-order-mark",
            message,
            "save it as UTF-8 without a byte order mark",
        );
    }
    // Control characters are invisible, and many programs stop reading at a NUL.
    match text.find(|c: char| c.is_control() && !matches!(c, '\n' | '\r' | '\t')) {
        Some(at) => {
            let at = position_at(&text, at);
            invalid(text, at, "control-character", "there is a control character here", "remove it")
        }
        None => Ok(text),
    }
}

/// Parses a text into a tree, and returns everything that was rejected. There is no tree if the text is not valid YAML.
pub(super) fn parse(text: &str) -> (Option<YamlNode>, Vec<Located>) {
    let mut builder =
        TreeBuilder { text, open: Vec::new(), root: None, documents: 0, has_alias: false, findings: Vec::new() };
    for event in Parser::new_from_str(text) {
        let result = match event {
            Ok((event, span)) => builder.handle(event, span),
            Err(error) => {
                let at = error.marker().byte_offset().unwrap_or(text.len());
                if let Some(tab) = find_indenting_tab(text, at) {
                    builder.refuse(tab, "yaml", "YAML does not allow tabs for indentation", "use spaces");
                } else {
                    let message = format!("invalid YAML: {}", error.info());
                    builder.refuse(position_at(text, at), "yaml", &message, "");
                }
                Err(())
            }
        };
        if result.is_err() {
            return (None, builder.findings);
        }
    }
    if builder.root.is_none() && builder.findings.is_empty() {
        let hint = "`bricklayer init NEW_FILE` creates a spec to start from";
        builder.refuse(Position::first(), "empty", "the file contains no spec", hint);
    }
    (builder.root, builder.findings)
}

fn located_error(at: Position, code: &'static str, message: &str, hint: &str) -> Located {
    let hint = (!hint.is_empty()).then(|| hint.to_owned());
    let finding =
        Finding { path: SpecPath::default(), severity: Severity::Error, code, message: message.to_owned(), hint };
    Located { at, finding }
}

/// Finds a tab in the indentation of the line at `byte` or of the next line. Error messages of YAML parsers rarely
/// mention tabs.
fn find_indenting_tab(text: &str, byte: usize) -> Option<Position> {
    let mut start = text.get(..byte)?.rfind('\n').map_or(0, |at| at + 1);
    for line in text[start..].split_inclusive('\n').take(2) {
        let indent = line.len() - line.trim_start_matches([' ', '\t']).len();
        if let Some(tab) = line[..indent].find('\t') {
            return Some(position_at(text, start + tab));
        }
        start += line.len();
    }
    None
}

/// The position of the character at `byte`.
fn position_at(text: &str, byte: usize) -> Position {
    let before = &text[..byte.min(text.len())];
    let line_start = before.rfind('\n').map_or(0, |at| at + 1);
    let width = text[before.len()..].chars().next().filter(|c| *c != '\n').map_or(0, char::len_utf8);
    Position {
        start: before.len(),
        end: before.len() + width,
        line: before.matches('\n').count() + 1,
        column: before[line_start..].chars().count() + 1,
    }
}

/// A list or map that has not ended yet.
enum OpenCollection {
    List { at: Position, items: Vec<YamlNode> },
    Map { at: Position, map: YamlMap, key: Option<(String, Position)> },
}

struct TreeBuilder<'a> {
    text: &'a str,
    open: Vec<OpenCollection>,
    root: Option<YamlNode>,
    documents: usize,
    has_alias: bool,
    findings: Vec<Located>,
}

impl TreeBuilder<'_> {
    /// Handles the next event of the parser. After an error, the parser stops.
    fn handle(&mut self, event: Event<'_>, span: Span) -> Result<(), ()> {
        let at = self.position(&span);
        let (anchor, has_tag) = match &event {
            Event::Scalar(_, _, anchor, tag)
            | Event::SequenceStart(_, anchor, tag)
            | Event::MappingStart(_, anchor, tag) => (*anchor, tag.is_some()),
            _ => (0, false),
        };
        if has_tag {
            let at = span.tag_span().map_or_else(|| at.clone(), |span| self.position(&span));
            self.refuse(at, "tag", "tags (`!…`) are not supported", "remove the tag; each key has a fixed type");
        }
        if anchor != 0 {
            self.refuse_alias(at.clone());
        }
        match event {
            Event::Scalar(text, style, ..) => {
                let plain = matches!(style, ScalarStyle::Plain);
                self.scalar(text.into_owned(), plain, has_tag, at);
            }
            Event::Alias(_) | Event::UnresolvedAlias(_) => {
                self.refuse_alias(at.clone());
                self.add_node(YamlNode { at, value: YamlValue::Refused });
            }
            Event::SequenceStart(..) => return self.push(OpenCollection::List { at, items: Vec::new() }),
            Event::MappingStart(..) => {
                return self.push(OpenCollection::Map { at, map: YamlMap::default(), key: None });
            }
            Event::SequenceEnd | Event::MappingEnd => self.close(&at),
            Event::DocumentStart(..) => {
                self.documents += 1;
                if self.documents > 1 {
                    let hint = "write one file for each cluster; bricklayer also accepts a folder of files";
                    self.refuse(at, "second-document", "a second document starts here", hint);
                    return Err(());
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn scalar(&mut self, text: String, plain: bool, has_tag: bool, at: Position) {
        let value = match text.as_str() {
            _ if has_tag => YamlValue::Refused,
            "" | "~" | "null" if plain => YamlValue::Nothing,
            _ => YamlValue::Scalar { text, plain },
        };
        self.add_node(YamlNode { at, value });
    }

    fn push(&mut self, open: OpenCollection) -> Result<(), ()> {
        if self.open.len() >= MAX_DEPTH {
            let (OpenCollection::List { at, .. } | OpenCollection::Map { at, .. }) = open;
            self.refuse(at, "too-deep", "lists and maps are nested too deeply here", "");
            return Err(());
        }
        self.open.push(open);
        Ok(())
    }

    /// Ends a list or map. If it is written on a single line, its position includes the closing bracket.
    fn close(&mut self, end: &Position) {
        let extended =
            |at: Position| if end.line == at.line && end.end > at.end { Position { end: end.end, ..at } } else { at };
        match self.open.pop() {
            Some(OpenCollection::List { at, items }) => {
                self.add_node(YamlNode { at: extended(at), value: YamlValue::List(items) });
            }
            Some(OpenCollection::Map { at, map, .. }) => {
                self.add_node(YamlNode { at: extended(at), value: YamlValue::Map(map) });
            }
            None => {}
        }
    }

    /// Adds a complete value: the root, a list item, a key, or the value of a key.
    fn add_node(&mut self, node: YamlNode) {
        match self.open.last_mut() {
            None => self.root = Some(node),
            Some(OpenCollection::List { items, .. }) => items.push(node),
            Some(OpenCollection::Map { map, key, .. }) => match key.take() {
                Some((key, at)) => {
                    let second = at.clone();
                    if let Err(first) = map.add(YamlEntry { key: key.clone(), at, value: node }) {
                        let message = format!("duplicate key `{key}`; the first one is on line {}", first.line);
                        self.refuse(second, "duplicate-key", &message, "keep one of them");
                    }
                }
                None => self.add_key(node),
            },
        }
    }

    fn add_key(&mut self, node: YamlNode) {
        let at = node.at.clone();
        let text = match node.value {
            YamlValue::Scalar { text, plain } if text == "<<" && plain => {
                self.refuse(at.clone(), "merge-key", "merge keys (`<<`) are not supported", "repeat the keys instead");
                text
            }
            YamlValue::Scalar { text, .. } => text,
            YamlValue::Refused => String::new(),
            YamlValue::Nothing | YamlValue::List(_) | YamlValue::Map(_) => {
                self.refuse(at.clone(), "bad-key", "a key must be a word", "");
                String::new()
            }
        };
        if let Some(OpenCollection::Map { key, .. }) = self.open.last_mut() {
            *key = Some((text, at));
        }
    }

    /// Reports only the first anchor or alias, because a file can contain thousands.
    fn refuse_alias(&mut self, at: Position) {
        if !std::mem::replace(&mut self.has_alias, true) {
            self.refuse(at, "alias", "anchors (`&`) and aliases (`*`) are not supported", "repeat the value instead");
        }
    }

    fn refuse(&mut self, at: Position, code: &'static str, message: &str, hint: &str) {
        self.findings.push(located_error(at, code, message, hint));
    }

    /// The position of a span. It ends at the end of its first line.
    fn position(&self, span: &Span) -> Position {
        let range = span.byte_range().unwrap_or(self.text.len()..self.text.len());
        let start = range.start.min(self.text.len());
        let first_line = self.text.get(start..range.end).and_then(|text| text.lines().next()).unwrap_or_default();
        Position {
            start,
            end: start + first_line.trim_end().len(),
            line: span.start.line().max(1),
            column: span.start.col() + 1,
        }
    }
}
