//! The first lines of `status`: how bad it is, what users notice, why, and what to do.

use super::plan_text::heading;
use super::text::{Paint, Piece, WrappedText};
use crate::model::{Impact, Remedy, RemedyCommand, Situation, Status};

/// The column after the titles.
const BODY: usize = 12;

pub(super) fn write_situation(page: &mut WrappedText, status: &Status, label: Option<&str>) {
    let Situation { severity, effect, cause, action, .. } = &status.situation;
    let (paint, word) = match severity {
        Impact::Healthy => (Paint::Good, severity.word()),
        Impact::Stopped => (Paint::Help, severity.word()),
        Impact::AtRisk | Impact::Unknown => (Paint::Warn, severity.word()),
        // It has to stand out without colours too.
        Impact::Down => (Paint::Bad, "DOWN"),
    };
    page.paragraph(0, 2, &[(Paint::Strong, &format!("{}:", heading(status.cluster.as_str(), label))), (paint, word)]);
    if *severity == Impact::Healthy {
        return;
    }
    write_row(page, "Effect", (paint, effect));
    if let Some(cause) = cause {
        write_row(page, "Cause", (Paint::Plain, cause));
    }
    match action {
        Some(Remedy { advice, command: Some(RemedyCommand { line, node }) }) => {
            let place = node.as_ref().map(|node| format!(" on {node}, as root")).unwrap_or_default();
            write_row(page, "Action", (Paint::Plain, &format!("{advice}{place}:")));
            page.line(BODY + 2, &[(Paint::Strong, line)]);
        }
        Some(Remedy { advice, command: None }) => write_row(page, "Action", (Paint::Plain, advice)),
        None => {}
    }
}

pub(super) fn write_row(page: &mut WrappedText, title: &str, text: Piece<'_>) {
    page.titled_paragraph(&format!("  {title:0$}", BODY - 2), BODY + 2, &[text]);
}
