//! The text output of `runbook`: a Markdown document, to print or to store next to the spec.

use super::text::{Paint, TextStyle, WrappedText};
use crate::model::{Chapter, Instruction, Runbook};

#[must_use]
pub fn runbook(runbook: &Runbook, style: TextStyle) -> String {
    let Runbook { cluster, chapters } = runbook;
    let mut page = WrappedText::new(style);
    page.paragraph(0, 0, &[(Paint::Strong, &format!("# Runbook of {cluster}"))]);
    page.blank_line();
    let intro = "Generated from the spec, without querying any node. Replace NODE with the name of the affected node. \
                 Run all commands as root. Check the state of the cluster before and after each step.";
    page.paragraph(0, 0, &[(Paint::Plain, intro)]);
    for Chapter { title, steps } in chapters {
        page.blank_line();
        page.paragraph(0, 0, &[(Paint::Strong, &format!("## {title}"))]);
        for Instruction { says, on, commands } in steps {
            page.blank_line();
            let place = if commands.is_empty() { String::new() } else { format!("On {on}:") };
            page.paragraph(0, 0, &[(Paint::Plain, says), (Paint::Dim, &place)]);
            page.blank_line();
            for command in commands {
                page.line(4, &[(Paint::Plain, command)]);
            }
        }
    }
    page.finish()
}
