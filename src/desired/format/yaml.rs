//! Formats the values of a spec as YAML, as a person would write it: short lists and maps on one line, all others with
//! one entry a line.

use std::collections::BTreeMap;
use std::fmt::{Display, Write as _};

use serde::Serialize;

use crate::model::SecretRef;

/// The width up to which a list or a map stays on one line.
const WIDTH: usize = 110;

/// A YAML value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum OutputValue {
    /// A scalar, already quoted if necessary.
    Scalar(String),
    List(OutputList),
    Map(OutputMap),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct OutputList {
    items: Vec<Commented<OutputValue>>,
    /// Whether each item has a line of its own, even if the list is short.
    has_rows: bool,
}

/// A YAML map to write, in the order of its entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct OutputMap {
    entries: Vec<Commented<(String, OutputValue)>>,
    /// Whether each entry has a line of its own, even if the map is short.
    is_section: bool,
}

/// An entry of a map or a list, with the comment above it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Commented<T> {
    comment: Option<String>,
    value: T,
}

impl From<u32> for OutputValue {
    fn from(number: u32) -> Self {
        Self::Scalar(number.to_string())
    }
}

impl From<bool> for OutputValue {
    fn from(flag: bool) -> Self {
        Self::Scalar(flag.to_string())
    }
}

impl From<&str> for OutputValue {
    fn from(text: &str) -> Self {
        Self::Scalar(if is_plain(text) { text.to_owned() } else { quoted(text) })
    }
}

impl From<OutputMap> for OutputValue {
    fn from(map: OutputMap) -> Self {
        Self::Map(map)
    }
}

impl<T: Into<OutputValue>> FromIterator<T> for OutputValue {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let items = items.into_iter().map(|item| Commented { comment: None, value: item.into() }).collect();
        Self::List(OutputList { items, has_rows: false })
    }
}

/// A comment for the value at `path`.
pub struct PlacedComment<'a> {
    pub path: &'a [String],
    pub text: &'a str,
    /// The sort key among the comments above one value, lowest first.
    pub number: usize,
}

impl OutputMap {
    /// A map whose entries each have a line of their own.
    pub fn section() -> Self {
        Self { entries: Vec::new(), is_section: true }
    }

    #[must_use]
    #[expect(clippy::needless_pass_by_value, reason = "callers pass names and strings")]
    pub fn with(mut self, key: impl ToString, value: impl Into<OutputValue>) -> Self {
        self.entries.push(Commented { comment: None, value: (key.to_string(), value.into()) });
        self
    }

    /// Adds an entry if it has a value.
    #[must_use]
    pub fn with_some(self, key: &str, value: Option<impl Into<OutputValue>>) -> Self {
        match value {
            Some(value) => self.with(key, value),
            None => self,
        }
    }

    /// Adds an entry if its value is not an empty map or list.
    #[must_use]
    pub fn with_any(self, key: &str, value: impl Into<OutputValue>) -> Self {
        let value = value.into();
        let is_empty = match &value {
            OutputValue::Scalar(_) => false,
            OutputValue::List(list) => list.items.is_empty(),
            OutputValue::Map(map) => map.entries.is_empty(),
        };
        if is_empty { self } else { self.with(key, value) }
    }

    /// The value of this YAML map's only entry, or the map itself as `Err` unless it has exactly one.
    pub fn only_value(mut self) -> Result<OutputValue, Self> {
        match self.entries.pop() {
            Some(entry) if self.entries.is_empty() => Ok(entry.value.1),
            last => {
                self.entries.extend(last);
                Err(self)
            }
        }
    }
}

impl OutputValue {
    /// A list whose items each have a line of their own.
    pub fn rows<T: Into<Self>>(items: impl IntoIterator<Item = T>) -> Self {
        let items = items.into_iter().map(|item| Commented { comment: None, value: item.into() }).collect();
        Self::List(OutputList { items, has_rows: true })
    }

    /// Adds each comment above the value at its path, or above the part of the path that exists. Returns the comments
    /// for which no part of the path exists here.
    pub fn comment<'a>(&mut self, comments: Vec<PlacedComment<'a>>) -> Vec<PlacedComment<'a>> {
        let mut left = Vec::new();
        let mut by_key: BTreeMap<&str, Vec<PlacedComment<'a>>> = BTreeMap::new();
        for comment in comments {
            match comment.path.split_first() {
                Some((key, path)) => by_key.entry(key).or_default().push(PlacedComment { path, ..comment }),
                None => left.push(comment),
            }
        }
        let mut add = |key: &str, above: &mut Option<String>, value: &mut Self| {
            let mut own = by_key.remove(key).map(|own| value.comment(own)).unwrap_or_default();
            own.sort_by_key(|comment| comment.number);
            for PlacedComment { text, .. } in own {
                let above = above.get_or_insert_default();
                if !above.is_empty() {
                    above.push('\n');
                }
                above.push_str(text);
            }
        };
        match self {
            Self::Scalar(_) => {}
            Self::List(list) => {
                for (index, Commented { comment, value }) in list.items.iter_mut().enumerate() {
                    add(&index.to_string(), comment, value);
                }
            }
            Self::Map(map) => {
                for Commented { comment, value: (key, value) } in &mut map.entries {
                    add(key, comment, value);
                }
            }
        }
        left.extend(by_key.into_values().flatten());
        left
    }

    /// The value on a single line. `None` if it is longer than `width`, or if it needs several lines.
    fn on_one_line(&self, width: usize) -> Option<String> {
        let text = match self {
            Self::Scalar(text) => return Some(text.clone()),
            Self::List(OutputList { has_rows: true, .. }) | Self::Map(OutputMap { is_section: true, .. }) => {
                return None;
            }
            Self::List(OutputList { items, .. }) => {
                let mut parts = Vec::new();
                let mut left = width;
                for Commented { comment, value } in items {
                    let part = value.on_one_line(left).filter(|_| comment.is_none())?;
                    left = left.checked_sub(part.len())?;
                    parts.push(part);
                }
                format!("[{}]", parts.join(", "))
            }
            Self::Map(OutputMap { entries, .. }) => {
                let mut parts = Vec::new();
                let mut left = width;
                for Commented { comment, value: (key, value) } in entries {
                    let part = value.on_one_line(left).filter(|_| comment.is_none())?;
                    left = left.checked_sub(key.len() + part.len())?;
                    parts.push(format!("{}: {part}", written_key(key)));
                }
                format!("{{{}}}", parts.join(", "))
            }
        };
        (text.len() <= width).then_some(text)
    }

    /// Writes the value after its key or after the dash of its list item, which is at column `indent`.
    fn write(&self, text: &mut String, indent: usize, is_item: bool) {
        let column = text.len() - text.rfind('\n').map_or(0, |at| at + 1);
        // `- mount: data` needs no braces.
        let is_pair = is_item && matches!(self, Self::Map(map) if map.entries.len() == 1);
        if let Some(line) = self.on_one_line(WIDTH.saturating_sub(column + 1)).filter(|_| !is_pair) {
            let _ = writeln!(text, " {line}");
            return;
        }
        match self {
            // A scalar is always on one line.
            Self::Scalar(_) => {}
            Self::List(OutputList { items, .. }) => {
                text.push('\n');
                for Commented { comment, value } in items {
                    write_comment(text, indent + 2, comment.as_deref());
                    let _ = write!(text, "{:1$}-", "", indent + 2);
                    value.write(text, indent + 2, true);
                }
            }
            Self::Map(map) if is_item => {
                // The first entry follows the dash.
                let mut entries = String::new();
                map.write(&mut entries, indent + 2);
                let _ = write!(text, " {}", entries.trim_start_matches(' '));
            }
            Self::Map(map) => {
                text.push('\n');
                map.write(text, indent + 2);
            }
        }
    }
}

impl OutputMap {
    fn write(&self, text: &mut String, indent: usize) {
        for Commented { comment, value: (key, value) } in &self.entries {
            write_comment(text, indent, comment.as_deref());
            let _ = write!(text, "{:indent$}{}:", "", written_key(key));
            value.write(text, indent, false);
        }
    }

    /// Formats the map as a document, with an empty line around each section.
    pub fn document(&self) -> String {
        let mut text = String::new();
        let mut after_section = false;
        for entry in &self.entries {
            let mut part = String::new();
            Self { entries: vec![entry.clone()], is_section: true }.write(&mut part, 0);
            let is_section = part.lines().count() > 1;
            if !text.is_empty() && (is_section || after_section) {
                text.push('\n');
            }
            text.push_str(&part);
            after_section = is_section;
        }
        text
    }
}

/// Formats a YAML map key. Keys are validated names, so only `null` needs quotes.
fn written_key(key: &str) -> String {
    if key.eq_ignore_ascii_case("null") { quoted(key) } else { key.to_owned() }
}

fn write_comment(text: &mut String, indent: usize, comment: Option<&str>) {
    for line in comment.into_iter().flat_map(str::lines) {
        let mut column = usize::MAX;
        for word in line.split(|c: char| c.is_whitespace() || c.is_control()) {
            if column.saturating_add(1 + word.len()) > WIDTH {
                if column != usize::MAX {
                    text.push('\n');
                }
                let _ = write!(text, "{:indent$}#", "");
                column = indent + 1;
            }
            let _ = write!(text, " {word}");
            column += 1 + word.len();
        }
        text.push('\n');
    }
}

/// Whether every YAML reader reads `text` as this text without quotes, also inside of `[…]` and `{…}`.
fn is_plain(text: &str) -> bool {
    let is_word = |c: char| c.is_ascii_alphanumeric() || "_./@+=-".contains(c);
    let is_start = text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/' || c == '_' || c == '.');
    // Dates, numbers and addresses start with a digit. Those with two dots or a slash are never numbers.
    let is_duration = ["ms", "s", "m", "h"].iter().any(|unit| {
        text.strip_suffix(unit).is_some_and(|number| !number.is_empty() && number.bytes().all(|b| b.is_ascii_digit()))
    });
    let is_address = text.starts_with(|c: char| c.is_ascii_digit()) && text.matches('.').count() > 1;
    let words = ["true", "false", "null", "yes", "no", "on", "off", "y", "n", ".inf", ".nan"];
    let parts = text.split([' ', ':']);
    (is_start || is_address || is_duration)
        && parts.clone().all(|part| !part.is_empty() && part.chars().all(is_word))
        && parts.clone().all(|part| !part.starts_with('-'))
        && !text.ends_with(':')
        && !words.contains(&text.to_ascii_lowercase().as_str())
        && text.parse::<f64>().is_err()
}

fn quoted(text: &str) -> String {
    let mut quoted = String::from("\"");
    for c in text.chars() {
        match c {
            '"' | '\\' => quoted.extend(['\\', c]),
            c if c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}') => {
                let _ = write!(quoted, "\\u{:04x}", u32::from(c));
            }
            c => quoted.push(c),
        }
    }
    quoted.push('"');
    quoted
}

/// Builds a YAML section with an entry for each object, formatted by `written`.
pub(crate) fn objects<Name: Display, T, V: Into<OutputValue>>(
    objects: &BTreeMap<Name, T>,
    written: impl Fn(&T) -> V,
) -> OutputMap {
    objects.iter().fold(OutputMap::section(), |map, (name, object)| map.with(name, written(object)))
}

pub(crate) fn names<'a>(names: impl IntoIterator<Item = &'a (impl Display + 'a)>) -> OutputValue {
    names.into_iter().map(|name| OutputValue::from(name.to_string().as_str())).collect()
}

/// A map of options, in which numbers and flags have no quotes.
pub(crate) fn options(options: &BTreeMap<impl Display, String>) -> OutputMap {
    options.iter().fold(OutputMap::default(), |map, (name, value)| map.with(name, option_value(value)))
}

pub(crate) fn secret(secret: &SecretRef) -> OutputMap {
    match secret {
        SecretRef::File(path) => OutputMap::default().with("file", path.to_string_lossy().as_ref()),
        SecretRef::Env(name) => OutputMap::default().with("env", name.as_str()),
    }
}

/// The YAML word for an enum value, such as `stopped`. `None` for the default, which is not written.
pub(crate) fn choice<T: Serialize + Default + PartialEq>(value: &T) -> Option<OutputValue> {
    (*value != T::default()).then(|| word(value))
}

/// The word for a value of an enum.
pub(crate) fn word(value: &impl Serialize) -> OutputValue {
    let word = serde_json::to_value(value).ok().and_then(|value| value.as_str().map(option_value));
    word.expect("the values of a choice are words")
}

/// Formats an option value for YAML. Whole numbers, `on`, `off`, `true` and `false` get no quotes.
fn option_value(text: &str) -> OutputValue {
    let is_number = text.parse::<u32>().is_ok_and(|number| number.to_string() == text);
    if is_number || ["on", "off", "true", "false"].contains(&text) {
        OutputValue::Scalar(text.to_owned())
    } else {
        text.into()
    }
}
