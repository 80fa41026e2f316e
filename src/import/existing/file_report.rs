//! Collects the import report for one XML file. It never has the value of a setting, which may be a password.

use roxmltree::Node as XmlNode;

use crate::import::source::SourceFile;
use crate::model::{ImportResult, ImportedElement, Suggestion};

pub(super) const NO_EQUIVALENT: &str = "the spec has no equivalent";

/// Why an element was left out of the spec. `None` if it was imported.
pub(super) type OmissionReason = Option<String>;

pub(super) struct FileReport<'a> {
    file: &'a SourceFile<'a>,
    pub elements: Vec<ImportedElement>,
    pub suggestions: Vec<Suggestion>,
}

impl<'a> FileReport<'a> {
    pub fn new(file: &'a SourceFile<'a>) -> Self {
        Self { file, elements: Vec::new(), suggestions: Vec::new() }
    }

    /// Lists an element under the name `element`. Returns whether it was imported.
    pub fn list_as(&mut self, node: XmlNode<'_, '_>, element: String, reason: OmissionReason) -> bool {
        let is_imported = reason.is_none();
        self.add(node, element, if is_imported { ImportResult::Imported } else { ImportResult::Unmanaged }, reason);
        is_imported
    }

    /// Lists an element. Returns whether it was imported.
    pub fn list(&mut self, node: XmlNode<'_, '_>, reason: OmissionReason) -> bool {
        self.list_as(node, label(node), reason)
    }

    pub fn changed(&mut self, node: XmlNode<'_, '_>, reason: String) {
        self.add(node, label(node), ImportResult::Changed, Some(reason));
    }

    /// Lists an element as unmanaged. That includes everything inside it.
    pub fn unknown(&mut self, node: XmlNode<'_, '_>) {
        self.list(node, Some(NO_EQUIVALENT.to_owned()));
    }

    /// Lists the attributes of an element that are not in `known` as unmanaged.
    pub fn other_attributes(&mut self, node: XmlNode<'_, '_>, known: &[&str]) {
        for attribute in node.attributes().filter(|attribute| !known.contains(&attribute.name())) {
            let element = format!("attribute {} of {}", attribute.name(), label(node));
            self.list_as(node, element, Some(NO_EQUIVALENT.to_owned()));
        }
    }

    /// Lists the attributes that are not in `known`, and all children, as unmanaged.
    pub fn other_parts(&mut self, node: XmlNode<'_, '_>, known: &[&str]) {
        self.other_attributes(node, known);
        children(node).for_each(|child| self.unknown(child));
    }

    /// Lists the parts of a set of `nvpair` elements that the spec lacks. `why_omitted` gets a name and its value.
    pub fn other_pairs(&mut self, set: XmlNode<'_, '_>, why_omitted: impl Fn(&str, &str) -> OmissionReason) {
        self.other_attributes(set, &["id"]);
        let has_rule = children(set).any(|child| child.has_tag_name("rule"));
        for child in children(set) {
            let Some(name) = child.attribute("name").filter(|_| child.has_tag_name("nvpair")) else {
                self.unknown(child);
                continue;
            };
            let by_rule = has_rule.then(|| "the spec has no rules".to_owned());
            match by_rule.or_else(|| why_omitted(name, child.attribute("value").unwrap_or_default())) {
                None => self.other_parts(child, &["id", "name", "value"]),
                reason => _ = self.list(child, reason),
            }
        }
    }

    pub fn suggest(&mut self, node: XmlNode<'_, '_>, text: String) {
        let (file, line) = (Some(self.file.name.to_owned()), Some(self.file.line(node)));
        self.suggestions.push(Suggestion { file, line, text });
    }

    fn add(&mut self, node: XmlNode<'_, '_>, element: String, result: ImportResult, reason: OmissionReason) {
        let (file, line) = (Some(self.file.name.to_owned()), Some(self.file.line(node)));
        self.elements.push(ImportedElement { file, line, element, result, reason });
    }
}

pub(super) fn children<'a, 'input>(node: XmlNode<'a, 'input>) -> impl Iterator<Item = XmlNode<'a, 'input>> {
    node.children().filter(XmlNode::is_element)
}

/// The type of an element with its `name`, `uname` or `id`: `primitive vip`.
fn label(node: XmlNode<'_, '_>) -> String {
    let kind = node.tag_name().name();
    let name = ["name", "uname", "id"].iter().find_map(|attribute| node.attribute(*attribute));
    name.map_or_else(|| kind.to_owned(), |name| format!("{kind} {name}"))
}
