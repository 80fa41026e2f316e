//! Finds the XML in a file to import, and checks its limits before it is parsed.
//!
//! People copy a configuration from a terminal or a mail, together with the command and the next prompt.

use crate::tools::xml::{self, Markup, MarkupKind};

/// The root elements that can be imported.
const ROOTS: [&str; 3] = ["<cluster", "<cib", "<cliOutput"];

/// How often a text can occur. The parser reserves memory for each `<` and `=`, wherever it is, and compares all
/// namespaces with each other.
const MAX_COUNTS: [(&str, usize, &str); 3] =
    [("<", 500_000, "tags"), ("=", 1_000_000, "attributes"), ("xmlns", 1_000, "namespaces")];

/// The parser compares all attributes of an element with each other.
const MAX_ATTRIBUTES_OF_ELEMENT: usize = 256;

/// A text that must not be parsed.
pub(super) struct Refusal {
    pub offset: usize,
    pub message: String,
    pub hint: &'static str,
}

/// The offset at which the XML starts. `None` if `text` has no XML to import.
pub(super) fn start(text: &str) -> Option<usize> {
    let trimmed = text.trim_start();
    if trimmed.starts_with('<') {
        return Some(text.len() - trimmed.len());
    }
    let ends_name = |rest: &str| rest.starts_with(|c: char| c.is_whitespace() || c == '>' || c == '/');
    let find_root = |root: &&str| text.match_indices(root).find(|(at, _)| ends_name(&text[at + root.len()..]));
    let (root, _) = ROOTS.iter().filter_map(find_root).min()?;
    let start = ["<?xml", "<!--", "<!DOCTYPE"].iter().filter_map(|part| text[..root].find(part)).min().unwrap_or(root);
    // Other elements may be a part of the configuration.
    first_element(&text[..start]).is_none().then_some(start)
}

/// The length of the XML at the start of `text`. Invalid XML has the length of `text`, and the parser reports it.
pub(super) fn length(text: &str) -> Result<usize, Refusal> {
    for (part, max, what) in MAX_COUNTS {
        // A short file is the usual case, and cannot exceed the count.
        if let Some((offset, _)) = (text.len() > max).then(|| text.match_indices(part).nth(max)).flatten() {
            let hint = "check that this is the right file; in a CIB, you can delete the element `status`";
            return Err(Refusal { offset, message: format!("the file has more than {max} XML {what}"), hint });
        }
    }
    for Markup { kind, range, depth, attributes } in xml::markup(text) {
        let refusal = |message| Err(Refusal { offset: range.start, message, hint: "" });
        if depth > xml::MAX_DEPTH {
            return refusal(format!("the XML elements are nested more than {} deep", xml::MAX_DEPTH));
        }
        if attributes > MAX_ATTRIBUTES_OF_ELEMENT {
            return refusal(format!("this element has more than {MAX_ATTRIBUTES_OF_ELEMENT} attributes"));
        }
        if depth == 0 && matches!(kind, MarkupKind::End | MarkupKind::Empty) {
            return match first_element(&text[range.end..]) {
                None => Ok(range.end),
                Some(offset) => Err(Refusal {
                    offset: range.end + offset,
                    message: "there is more XML after the end of the configuration".to_owned(),
                    hint: "save each configuration in a file of its own, and check the end tags above this line",
                }),
            };
        }
    }
    Ok(text.len())
}

/// The offset of the first tag, if `text` has a complete element. Angle brackets alone also occur in prompts and mails.
fn first_element(text: &str) -> Option<usize> {
    let tags = || xml::markup(text).filter(|markup| markup.kind != MarkupKind::Other);
    let first = tags().next()?;
    tags().any(|tag| tag.kind != MarkupKind::Start).then_some(first.range.start)
}
