//! Notes the result for each element of an imported XML file, so that the report has every element exactly once.

use std::collections::HashMap;

use roxmltree::{Attribute, Node, NodeId};

use super::source::SourceFile;
use crate::model::{ImportResult, ImportedElement, SpecPath, Suggestion};
use crate::spec::Comments;

/// Records whether each XML element of one file was imported, changed, dropped or left unmanaged, and why.
pub(crate) struct ElementLog<'a> {
    pub file: &'a SourceFile<'a>,
    results: HashMap<NodeId, (ImportResult, Vec<String>)>,
    suggestions: Vec<Suggestion>,
    comments: Comments,
}

/// The report about one imported file.
pub(crate) struct Notes {
    pub elements: Vec<ImportedElement>,
    pub suggestions: Vec<Suggestion>,
    pub comments: Comments,
}

impl<'a> ElementLog<'a> {
    pub fn new(file: &'a SourceFile<'a>) -> Self {
        Self { file, results: HashMap::new(), suggestions: Vec::new(), comments: Vec::new() }
    }

    pub fn comments(&self) -> &Comments {
        &self.comments
    }

    /// Records that an XML element was imported unchanged, unless it already has a result.
    fn imported(&mut self, node: Node<'_, '_>) {
        self.results.entry(node.id()).or_insert((ImportResult::Imported, Vec::new()));
    }

    /// Records that an XML element was imported with a difference. The reason becomes a comment in the spec at `path`.
    pub fn changed(&mut self, node: Node<'_, '_>, path: &SpecPath, reason: impl Into<String>) {
        let reason = reason.into();
        self.comments.push((path.clone(), sentence(&reason)));
        self.note(node.id(), ImportResult::Changed, reason);
    }

    pub fn dropped(&mut self, node: Node<'_, '_>, reason: impl Into<String>) {
        self.note(node.id(), ImportResult::Dropped, reason.into());
    }

    /// Records that an already imported element was dropped, and discards the spec comments at and below `path`.
    pub fn removed(&mut self, node: NodeId, path: &SpecPath, reason: impl Into<String>) {
        self.comments.retain(|(at, _)| !at.0.starts_with(&path.0));
        self.results.remove(&node);
        self.note(node, ImportResult::Dropped, reason.into());
    }

    /// Records an XML element's import result, such as dropped, and why. All reasons are kept, but only the worst
    /// result.
    fn note(&mut self, node: NodeId, result: ImportResult, reason: String) {
        let (worst, reasons) = self.results.entry(node).or_insert((result, Vec::new()));
        *worst = result.max(*worst);
        if !reasons.contains(&reason) {
            reasons.push(reason);
        }
    }

    /// Records an element as changed if it has attributes that are empty or not in `known`, or else as imported.
    pub fn check_attributes(&mut self, node: Node<'_, '_>, path: &SpecPath, known: &[&str]) {
        self.imported(node);
        let (empty, others): (Vec<_>, Vec<_>) = node.attributes().partition(|it| it.value().trim().is_empty());
        let unknown = others.iter().map(Attribute::name).filter(|name| !known.contains(name));
        if let Some(names) = listed(unknown, ["has", "have"]) {
            self.changed(node, path, format!("{names} no equivalent"));
        }
        if let Some(names) = listed(empty.iter().map(Attribute::name), ["is", "are"]) {
            self.changed(node, path, format!("{names} empty and left out"));
        }
    }

    /// Records that the spec lacks an attribute of an element, if the element has it.
    pub fn left_out(&mut self, node: Node<'_, '_>, path: &SpecPath, attribute: &str, because: &str) {
        if node.attribute(attribute).is_some_and(|value| !value.trim().is_empty()) {
            self.changed(node, path, format!("`{attribute}` was left out, because {because}"));
        }
    }

    pub fn suggest(&mut self, node: Node<'_, '_>, text: impl Into<String>) {
        let line = Some(self.file.line(node));
        self.suggestions.push(Suggestion { file: Some(self.file.name.to_owned()), line, text: text.into() });
    }

    /// The report for all elements of the file. Elements without a result were dropped.
    pub fn finish(mut self) -> Notes {
        let nodes = self.file.document.descendants().filter(Node::is_element);
        let elements = nodes.map(|node| {
            let (result, reasons) = self
                .results
                .remove(&node.id())
                .unwrap_or_else(|| (ImportResult::Dropped, vec!["the spec has no equivalent".to_owned()]));
            ImportedElement {
                file: Some(self.file.name.to_owned()),
                line: Some(self.file.line(node)),
                element: describe(node),
                result,
                reason: (!reasons.is_empty()).then(|| reasons.join("; ")),
            }
        });
        Notes { elements: elements.collect(), suggestions: self.suggestions, comments: self.comments }
    }
}

/// The names of attributes as the start of a sentence, with the verb in the singular or the plural.
fn listed<'a>(names: impl Iterator<Item = &'a str>, [singular, plural]: [&str; 2]) -> Option<String> {
    let names: Vec<String> = names.map(|name| format!("`{name}`")).collect();
    Some(match names.split_last()? {
        (only, []) => format!("{only} {singular}"),
        (last, first) => format!("{} and {last} {plural}", first.join(", ")),
    })
}

/// Capitalizes `reason` and adds a full stop, for a comment in the generated spec.
fn sentence(reason: &str) -> String {
    let mut chars = reason.chars();
    let first = chars.next().map(|c| c.to_ascii_uppercase());
    first.into_iter().chain(chars).chain(['.']).collect()
}

/// The type and the name of an element: `script pgsql`.
fn describe(node: Node<'_, '_>) -> String {
    let name = ["name", "id", "ref", "address"].iter().find_map(|name| node.attribute(*name));
    match name {
        Some(name) => format!("{} {name}", node.tag_name().name()),
        None => node.tag_name().name().to_owned(),
    }
}
