//! The text output of `explain`: the meaning, type, default and example of a key, and the keys below it.

use super::text::{Paint, TextStyle, WrappedText};
use crate::model::Explanation;

#[must_use]
pub fn explain(explanation: &Explanation, style: TextStyle) -> String {
    let Explanation { path, kind, is_required, default, text, example, values, keys } = explanation;
    let mut page = WrappedText::new(style);
    if !path.is_empty() {
        let required = if *is_required { ", required" } else { "" };
        page.paragraph(0, 2, &[(Paint::Strong, path), (Paint::Dim, &format!("({}{required})", kind.replace('`', "")))]);
        page.blank_line();
    }
    write_markdown(&mut page, text);
    if let Some(default) = default {
        page.blank_line();
        page.paragraph(0, 2, &[(Paint::Strong, "Default:"), (Paint::Plain, default)]);
    }
    if let Some(example) = example {
        write_heading(&mut page, "Example:");
        write_code(&mut page, example);
    }
    if !values.is_empty() {
        write_heading(&mut page, "Values:");
    }
    for (value, meaning) in values {
        page.line(2, &[(Paint::Strong, value)]);
        page.paragraph(6, 6, &[(Paint::Plain, meaning)]);
    }
    if !keys.is_empty() {
        write_heading(&mut page, "Keys:");
    }
    for key in keys {
        let required = if key.is_required { " (required)" } else { "" };
        page.line(2, &[(Paint::Strong, key.name()), (Paint::Dim, required)]);
        page.paragraph(6, 6, &[(Paint::Plain, &first_sentence(&key.text))]);
    }
    page.finish()
}

fn write_heading(page: &mut WrappedText, heading: &str) {
    page.blank_line();
    page.paragraph(0, 0, &[(Paint::Strong, heading)]);
}

fn write_code(page: &mut WrappedText, code: &str) {
    for line in code.lines() {
        page.line(2, &[(Paint::Help, line)]);
    }
}

/// Renders the Markdown description of a spec key as terminal text: paragraphs, lists and YAML blocks.
fn write_markdown(page: &mut WrappedText, text: &str) {
    for block in text.split("\n\n") {
        page.blank_line();
        if let Some(code) = block.strip_prefix("```yaml\n") {
            write_code(page, code.trim_end_matches("\n```"));
        } else if let Some(items) = block.strip_prefix("- ") {
            items.split("\n- ").for_each(|item| page.paragraph(2, 4, &[(Paint::Plain, "-"), (Paint::Plain, item)]));
        } else {
            page.paragraph(0, 0, &[(Paint::Plain, block)]);
        }
    }
}

fn first_sentence(text: &str) -> String {
    let text = text.split("\n\n").next().unwrap_or_default().replace('\n', " ");
    match text.split_once(". ") {
        Some((first, _)) => format!("{first}."),
        None => text,
    }
}
