//! Writes the XML output of `gluster --xml`.

use std::fmt::{Display, Write};

use crate::Output;

const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\" standalone=\"yes\"?>\n";

/// A writer for an XML document.
pub struct Xml {
    text: String,
    depth: usize,
}

impl Xml {
    /// Returns a document with the root element `cliOutput`.
    pub fn document(write_content: impl FnOnce(&mut Self)) -> String {
        let mut xml = Self { text: DECLARATION.to_owned(), depth: 0 };
        xml.element("cliOutput", write_content);
        xml.text
    }

    /// Writes an element with child elements.
    pub fn element(&mut self, name: &str, write_children: impl FnOnce(&mut Self)) {
        self.element_with(name, "", write_children);
    }

    /// Writes an element with attributes and child elements.
    pub fn element_with(&mut self, name: &str, attributes: &str, write_children: impl FnOnce(&mut Self)) {
        self.indent();
        let start = self.text.len();
        self.text.extend(["<", name, attributes, ">\n"]);
        let content_start = self.text.len();
        self.depth += 1;
        write_children(self);
        self.depth -= 1;
        if self.text.len() == content_start {
            self.text.truncate(start);
            self.text.extend(["<", name, attributes, "/>\n"]);
        } else {
            self.indent();
            self.text.extend(["</", name, ">\n"]);
        }
    }

    /// Writes an element that contains only text.
    pub fn leaf(&mut self, name: &str, value: impl Display) {
        self.leaf_with(name, "", value);
    }

    /// Writes an element with attributes that contains only text.
    pub fn leaf_with(&mut self, name: &str, attributes: &str, value: impl Display) {
        self.indent();
        self.text.extend(["<", name, attributes, ">"]);
        let start = self.text.len();
        _ = write!(self.text, "{value}");
        if self.text[start..].bytes().any(|byte| matches!(byte, b'&' | b'<' | b'>')) {
            let value = self.text.split_off(start);
            self.text += &escape(&value);
        }
        if self.text.len() == start {
            self.text.pop();
            self.text += "/>\n";
        } else {
            self.text.extend(["</", name, ">\n"]);
        }
    }

    /// Writes a line of XML without changes, except for the indentation.
    pub fn line(&mut self, line: &str) {
        self.indent();
        self.text += line;
        self.text.push('\n');
    }

    fn indent(&mut self) {
        self.text.extend(std::iter::repeat_n("  ", self.depth));
    }

    /// Writes the three elements that report whether a command succeeded.
    pub fn op_result(&mut self, ret: i32, errno: i32, error: &str) {
        self.leaf("opRet", ret);
        self.leaf("opErrno", errno);
        self.leaf("opErrstr", error);
    }
}

/// Escapes text for use in an element.
pub fn escape(value: &str) -> String {
    value.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// The usual output of a simulated `gluster --xml` command. The exit status is 0 even if the command failed.
pub fn answer(ret: i32, errno: i32, error: &str, write_content: impl FnOnce(&mut Xml)) -> Output {
    let stdout = Xml::document(|xml| {
        xml.op_result(ret, errno, error);
        write_content(xml);
    });
    Output { status: 0, stdout, stderr: String::new() }
}

/// The output of a successful command.
pub fn accepted(write_content: impl FnOnce(&mut Xml)) -> Output {
    answer(0, 0, "", write_content)
}

/// The output of a successful command that also prints the name of its operation and a message.
pub fn accepted_operation(operation: &str, message: &str) -> Output {
    accepted(|xml| {
        xml.leaf("cliOp", operation);
        xml.leaf("output", message);
    })
}

/// The output of a refused command.
pub fn refused(error: &str) -> Output {
    answer(-1, 30800, error, |_| {})
}

/// The output of a refused command that also prints the name of its operation and a message. For most commands, the
/// message repeats the error.
pub fn refused_operation(errno: i32, error: &str, operation: &str, message: &str) -> Output {
    answer(-1, errno, error, |xml| {
        xml.leaf("cliOp", operation);
        xml.leaf("output", message);
    })
}
