//! Reads the text of a spec or a template, which need not be complete.

use crate::spec::yaml_parser;
use crate::spec::yaml_tree::YamlNode;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TemplateError {
    #[error("it is not a spec with nodes")]
    Invalid,
    /// A node runs only one of these programs, or the template is of no use twice.
    #[error("{holder} already has `{what}`")]
    Present { holder: String, what: &'static str },
    /// It has the lines that the user can add instead.
    #[error("`{section}` is written in a form to which bricklayer cannot add lines")]
    Form { section: String, lines: String },
}

pub(super) fn parse(text: &str) -> Result<YamlNode, TemplateError> {
    match yaml_parser::parse(text) {
        (Some(root), errors) if errors.is_empty() && !root.entries().is_empty() => Ok(root),
        _ => Err(TemplateError::Invalid),
    }
}

/// The names of the files next to the spec that have its secrets.
pub fn secret_files(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(|line| line.split("{file: ./").skip(1)).filter_map(|rest| rest.split('}').next())
}
