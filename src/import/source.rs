//! A file to import: what kind of configuration it contains, and the positions of its XML elements.

use std::fmt;

use roxmltree::{Document, Error, Node, TextPos};

use super::excerpt::{self, Refusal};
use crate::model::UnusualCharacter;

/// Why a configuration cannot be imported.
///
/// It never quotes the configuration, because that can contain passwords.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportError {
    /// The file with the error.
    pub file: String,
    /// The line and the column, from 1.
    pub at: Option<(u32, u32)>,
    pub message: String,
    /// How to fix the error. Empty if there is no hint.
    pub hint: String,
}

impl fmt::Display for ImportError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.file)?;
        if let Some((line, column)) = self.at {
            write!(f, ":{line}:{column}")?;
        }
        write!(f, ": {}", self.message)
    }
}

impl std::error::Error for ImportError {}

/// The format of an XML file to import.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SourceKind {
    /// The `cluster.conf` of rgmanager.
    ClusterConf,
    /// Pacemaker's configuration, as `cibadmin -Q` prints it.
    Cib,
    /// The output of `gluster volume info --xml`.
    VolumeInfo,
}

/// A file that contains a configuration as XML.
pub struct SourceFile<'a> {
    pub name: &'a str,
    pub kind: SourceKind,
    pub document: Document<'a>,
    /// The offset of the start of each line.
    lines: Vec<usize>,
    /// The text of the file before the XML.
    before: &'a str,
    /// The number of line breaks in `before`.
    lines_before: usize,
}

impl<'a> SourceFile<'a> {
    /// Parses a file and recognises its kind by its content. Text around the XML is ignored.
    ///
    /// # Errors
    /// If the file is not XML, exceeds a limit, contains a DOCTYPE, or has another root element.
    pub fn parse(name: &'a str, text: &'a str) -> Result<Self, ImportError> {
        let error = |at, message: &str, hint: &str| ImportError {
            file: name.to_owned(),
            at,
            message: message.to_owned(),
            hint: hint.to_owned(),
        };
        let Some(start) = excerpt::start(text) else {
            let (message, hint) = text_dump(text);
            return Err(error(None, message, hint));
        };
        let error_at = |offset: usize, message: &str, hint: &str| {
            error(Some(line_and_column(&text[..start + offset])), message, hint)
        };
        let (before, rest) = text.split_at(start);
        let length =
            excerpt::length(rest).map_err(|Refusal { offset, message, hint }| error_at(offset, &message, hint))?;
        let text = &rest[..length];
        let document = Document::parse(text).map_err(|invalid| {
            let offset = offset(text, &invalid);
            if let Some(unusual) = text[offset..].chars().next().and_then(UnusualCharacter::of) {
                return error_at(offset, &unusual.message(), &unusual.hint());
            }
            let (message, hint) = syntax_error(&invalid);
            error_at(offset, message, hint)
        })?;
        let kind = match document.root_element().tag_name().name() {
            "cluster" => SourceKind::ClusterConf,
            "cib" => SourceKind::Cib,
            "cliOutput" => SourceKind::VolumeInfo,
            _ => return Err(error(None, "this is not a configuration of a cluster", ACCEPTED)),
        };
        let lines = std::iter::once(0).chain(text.match_indices('\n').map(|(at, _)| at + 1)).collect();
        Ok(Self { name, kind, document, lines, before, lines_before: before.matches('\n').count() })
    }

    /// Creates an import error that points to the line and column of an XML element.
    pub fn error(&self, node: Node<'_, '_>, message: &str, hint: &str) -> ImportError {
        let before = self.document.input_text().get(..node.range().start).unwrap_or_default();
        ImportError {
            file: self.name.to_owned(),
            at: Some(line_and_column(&[self.before, before].concat())),
            message: message.to_owned(),
            hint: hint.to_owned(),
        }
    }

    /// The line of an element, from 1.
    #[must_use]
    pub fn line(&self, node: Node<'_, '_>) -> usize {
        self.lines_before + self.lines.partition_point(|start| *start <= node.range().start)
    }
}

const ACCEPTED: &str = "import a `cluster.conf`, or the output of `cibadmin -Q` and of `gluster volume info --xml`";

/// The error message and hint for a file that is not XML, such as the output of `pcs config`.
fn text_dump(text: &str) -> (&'static str, &'static str) {
    let has_line = |starts: &[&str]| {
        text.lines().take(200).any(|line| starts.iter().any(|start| line.trim_start().starts_with(start)))
    };
    if text.trim().is_empty() {
        ("the file is empty", ACCEPTED)
    } else if has_line(&["Cluster Name:", "Corosync Nodes:", "Pacemaker Nodes:", "Stonith Devices:"]) {
        ("this is the output of `pcs config`, which import cannot read", CIBADMIN)
    } else if has_line(&["primitive ", "group ", "property ", "rsc_defaults ", "node ", "location "]) {
        ("this is the output of `crm configure show`, which import cannot read", CIBADMIN)
    } else if has_line(&["Volume Name:"]) {
        let hint = "run `gluster volume info --xml > volumes.xml` on a node, and import that file";
        ("this is the output of `gluster volume info` without `--xml`", hint)
    } else if text.contains("<?xml") || text.contains("<cluster") || text.contains("<cib") {
        ("the XML does not start with `<cluster>`, `<cib>` or `<cliOutput>`", "import the complete file")
    } else {
        ("this is not XML", ACCEPTED)
    }
}

const CIBADMIN: &str = "run `cibadmin -Q > cib.xml` on a node of the cluster, and import that file";

/// The offset of a syntax error.
fn offset(text: &str, error: &Error) -> usize {
    // For these errors, the parser always returns the first line.
    match error {
        Error::DtdDetected => text.find("<!DOCTYPE").unwrap_or_default(),
        Error::UnclosedRootNode | Error::UnexpectedEndOfStream | Error::NoRootNode => text.trim_end().len(),
        _ => {
            let TextPos { row, col } = error.pos();
            let skipped = |number: u32| number.saturating_sub(1) as usize;
            let line: usize = text.split_inclusive('\n').take(skipped(row)).map(str::len).sum();
            line + text[line..].chars().take(skipped(col)).map(char::len_utf8).sum::<usize>()
        }
    }
}

/// The line and the column of the character that follows `before`.
fn line_and_column(before: &str) -> (u32, u32) {
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count();
    let number = |count: usize| u32::try_from(count + 1).unwrap_or(u32::MAX);
    (number(before.matches('\n').count()), number(column))
}

/// Explains a syntax error without quoting the text, because that may be a part of a password.
fn syntax_error(error: &Error) -> (&'static str, &'static str) {
    match error {
        Error::DtdDetected => (
            "the file has a DOCTYPE, which import does not accept, because it can refer to other files",
            "remove the line with the DOCTYPE",
        ),
        Error::UnknownEntityReference(..) | Error::MalformedEntityReference(_) | Error::EntityReferenceLoop(_) => {
            ("`&` starts the name of an entity that XML does not define", "write `&amp;` for the character `&`")
        }
        Error::DuplicatedAttribute(..) => ("an element has the same attribute twice", "keep one of them"),
        Error::UnexpectedCloseTag(..) => {
            ("this end tag does not belong to the last open element", "close the elements in reverse order")
        }
        Error::UnclosedRootNode | Error::NoRootNode => {
            ("the file ends before its last element is closed", "import the complete file")
        }
        Error::UnexpectedEndOfStream => ("the file ends in the middle of an element", "import the complete file"),
        Error::InvalidChar2(..) | Error::InvalidChar(..) | Error::NonXmlChar(..) | Error::InvalidAttributeValue(_) => {
            ("this character is not allowed here", "`xmllint --noout FILE` shows the line")
        }
        _ => ("the file is not valid XML from here on", "`xmllint --noout FILE` shows the line"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(text: &str) -> ImportError {
        SourceFile::parse("f", text).map(|_| ()).expect_err(text)
    }

    #[test]
    fn an_xml_error_has_its_line_and_column_and_quotes_nothing() {
        for (text, at) in [
            ("<cluster>\n  <rm>\n</cluster>", (3, 1)),
            ("<cluster>\n  <rm a=\"hunter2&pass;\"/></cluster>", (2, 17)),
            ("<cluster>\n <rm passwd=\"hunter2<\"/></cluster>", (2, 21)),
            ("<cluster>\n  <rm/>\n", (2, 8)),
            ("<?xml version=\"1.0\"?>\n<!DOCTYPE cluster SYSTEM \"http://localhost/x\">\n<cluster/>", (2, 1)),
            ("<!DOCTYPE a [<!ENTITY b SYSTEM \"file:///etc/passwd\">]><cluster>&b;</cluster>", (1, 1)),
        ] {
            let error = error(text);
            assert_eq!(error.at, Some(at), "{error}");
            assert!(!error.to_string().contains("hunter2") && !error.to_string().contains("pass"), "{error}");
        }
    }

    #[test]
    fn other_formats_are_recognised_and_the_right_command_is_suggested() {
        for (text, hint) in [
            ("Cluster Name: db\nCorosync Nodes:\n node1 node2\n", "cibadmin -Q"),
            ("node 1: node1\nprimitive ip IPaddr2 \\\n\tparams ip=10.0.0.1\n", "cibadmin -Q"),
            ("\nVolume Name: data\nType: Replicate\n", "gluster volume info --xml"),
            ("hello", "cluster.conf"),
            ("# tail cluster.conf\n<clusternode/>\n</cluster>\n", "the complete file"),
            ("", "cluster.conf"),
            ("<html/>", "cluster.conf"),
        ] {
            assert!(error(text).hint.contains(hint), "{text}: {:?}", error(text));
        }
    }

    #[test]
    fn text_around_the_xml_is_ignored_and_positions_are_those_of_the_file() {
        let xml = "<?xml version=\"1.0\"?>\n<!-- <cib> -->\n<cluster>\n <rm/></cluster>";
        for (before, after) in [
            ("\n", ""),
            ("[root@a ~]# cat /etc/cluster/cluster.conf\n", "[root@a ~]# "),
            ("```xml\n", "\n```\n"),
            ("From: Ops <ops@example.com>\n> ", "\n<!-- <rm/> -->\nIt's that one. Ops <ops@example.com>"),
        ] {
            let text = [before, xml, after].concat();
            let file = SourceFile::parse("f", &text).unwrap_or_else(|error| panic!("{text}: {error}"));
            let rm = file.document.root_element().first_element_child().unwrap();
            assert_eq!((file.kind, file.line(rm)), (SourceKind::ClusterConf, 5), "{text}");
            assert_eq!(file.error(rm, "", "").at, Some((5, 2)));
        }
        assert_eq!(error("$ cat a\nä <cluster a=b/>").at, Some((2, 14)));
    }

    #[test]
    fn more_xml_after_the_configuration_is_not_ignored() {
        for text in ["<cib/>\n# gluster volume info --xml\n<cliOutput></cliOutput>", "<cluster>\n</cluster>\n<rm/>"] {
            assert_eq!(error(text).to_string(), "f:3:1: there is more XML after the end of the configuration");
        }
    }

    #[test]
    fn a_typographic_character_in_a_tag_is_named() {
        assert_eq!(error("<cluster name=“c”/>").to_string(), "f:1:15: there is a curly quote (U+201C) here");
        assert_eq!(error("<cluster\u{a0}name='c'/>").to_string(), "f:1:9: there is a no-break space (U+00A0) here");
    }

    #[test]
    fn xml_beyond_a_limit_is_refused_before_it_is_parsed() {
        for (content, message) in [
            ("<a/>".repeat(500_000), "the file has more than 500000 XML tags"),
            ("=".repeat(1_000_001), "the file has more than 1000000 XML attributes"),
            ("<a xmlns='b'/>".repeat(1_001), "the file has more than 1000 XML namespaces"),
            (format!("<a{}/>", " b='c'".repeat(257)), "this element has more than 256 attributes"),
            ("<a>".repeat(64), "the XML elements are nested more than 64 deep"),
        ] {
            assert_eq!(error(&format!("<cib>{content}</cib>")).message, message);
        }
    }

    #[test]
    fn elements_know_their_line() {
        let file = SourceFile::parse("f", "<cluster>\n  <rm/>\n\n  <cman\n   a=\"b\"/></cluster>").ok().unwrap();
        let lines: Vec<_> = file.document.descendants().filter(Node::is_element).map(|node| file.line(node)).collect();
        assert_eq!(lines, [1, 2, 4]);
    }
}
