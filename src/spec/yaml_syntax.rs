//! Explains the syntax errors of YAML by their usual causes. The parser only says what it expected.

use granit_parser::{ErrorKind, ScanError};

use super::characters;
use super::yaml_tree::{located_error, position_at};
use crate::model::{Located, Position};

/// The findings for `error`. `last_read` is the offset of the last key or value that the parser has accepted.
pub(super) fn explain(text: &str, error: &ScanError, last_read: usize) -> Vec<Located> {
    let byte = error.marker().byte_offset().unwrap_or(text.len());
    let cause = code_fence(text).or_else(|| indenting_tab(text, byte));
    let cause = cause.unwrap_or_else(|| syntax_error(position_at(text, byte), text, error));
    characters::in_lines(text, last_read.min(byte)..byte).into_iter().chain([cause]).collect()
}

fn syntax_error(at: Position, text: &str, error: &ScanError) -> Located {
    let hint = match error.kind() {
        ErrorKind::UnknownAnchor | ErrorKind::MissingAnchorOrAliasName | ErrorKind::UnexpectedCharacter { .. } => {
            let rest = &text[at.start..];
            let value = rest.split(['\n', ',', ']', '}']).next().and_then(|value| value.split(" #").next());
            let value = value.unwrap_or_default().trim_end().replace('\'', "''");
            let first = rest.chars().next().unwrap_or_default();
            let message = match first {
                '*' => "`*` starts an alias in YAML, and there is no such anchor".to_owned(),
                '`' => "a value without quotes cannot start with a backtick".to_owned(),
                _ => format!("a value without quotes cannot start with `{first}`"),
            };
            return located_error(at, "yaml", &message, &format!("put the value in quotes: `'{value}'`"));
        }
        ErrorKind::MappingValueNotAllowed => {
            "put a value with `: ` in quotes; for a key, check its indentation and the `: ` in the line above"
        }
        ErrorKind::SimpleKeyExpected => "write each key with a colon and a space: `key: value`",
        ErrorKind::UnknownQuotedScalarEscape | ErrorKind::InvalidQuotedScalarHexEscape => {
            "put a value with `\\` in single quotes"
        }
        ErrorKind::ExpectedBlockMappingKey | ErrorKind::ExpectedBlockSequenceEntry => {
            "indent the keys of a map, and the items of a list, by the same number of spaces"
        }
        _ => "",
    };
    located_error(at, "yaml", &format!("invalid YAML: {}", error.info()), hint)
}

/// The line of backticks that Markdown puts around code.
fn code_fence(text: &str) -> Option<Located> {
    let start = if text.starts_with("```") { 0 } else { text.find("\n```")? + 1 };
    let hint = "remove this line, and everything outside of the block";
    Some(located_error(position_at(text, start), "yaml", "this line belongs to a code block of Markdown", hint))
}

/// A tab in the indentation of the line at `byte` or of the next line.
fn indenting_tab(text: &str, byte: usize) -> Option<Located> {
    let mut start = text.get(..byte)?.rfind('\n').map_or(0, |at| at + 1);
    for line in text[start..].split_inclusive('\n').take(2) {
        let indent = line.len() - line.trim_start_matches([' ', '\t']).len();
        if let Some(tab) = line[..indent].find('\t') {
            let at = position_at(text, start + tab);
            return Some(located_error(at, "yaml", "YAML does not allow tabs for indentation", "use spaces"));
        }
        start += line.len();
    }
    None
}
