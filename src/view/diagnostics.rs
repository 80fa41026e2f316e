//! The output of `validate`: findings with the line of the spec that they are about, as text or as JSON.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::Range;

use annotate_snippets::{AnnotationKind, Group, Level, Origin, Renderer, Snippet};
use serde::Serialize;

use super::text::is_c1;
use crate::model::{Located, Severity, Source, SpecPath};

/// The column at which findings are wrapped, so that terminals and mails need not wrap them again.
const WIDTH: usize = 80;

/// A longer line is not shown, because the renderer measures all of it for each finding.
const MAX_LINE_LENGTH: usize = 10_000;

/// How many findings of one spec are shown to people.
pub const MAX_SHOWN: usize = 50;

/// Formats the findings of one spec for users. The result is empty if there are none. A long list is cut, and loses its
/// warnings first.
#[must_use]
pub fn human(source: &Source, findings: &[Located], colour: bool) -> String {
    let renderer = if colour { Renderer::styled() } else { Renderer::plain() }.term_width(WIDTH);
    let with = |severity| findings.iter().enumerate().filter(move |(_, located)| located.finding.severity == severity);
    let worst_first = [Severity::Error, Severity::ErrorIfNew, Severity::Warning].into_iter().flat_map(with);
    let shown: BTreeMap<_, _> = worst_first.take(MAX_SHOWN).collect();
    let mut text = String::new();
    for located in shown.values() {
        text.push_str(&renderer.render(&groups(located.source(source), located)));
        text.push_str("\n\n");
    }
    if findings.len() > MAX_SHOWN {
        let _ = write!(text, "and {} more, which `validate -o json` lists\n\n", findings.len() - MAX_SHOWN);
    }
    text
}

fn groups<'a>(source: &'a Source, located: &'a Located) -> Vec<Group<'a>> {
    let finding = &located.finding;
    let level = match finding.severity {
        Severity::Error | Severity::ErrorIfNew => Level::ERROR,
        Severity::Warning => Level::WARNING,
    };
    let prefix = "warning[]: ".len() + finding.code.len();
    let title = level.primary_title(wrapped(&finding.message, WIDTH - prefix.min(WIDTH / 2))).id(finding.code);
    let (line, span) = line_of(&source.text, located.at.start..located.at.end);
    let mut group = if line.len() > MAX_LINE_LENGTH || (located.at.file.is_some() && source.text.is_empty()) {
        title.element(Origin::path(source.name.as_str()).line(located.at.line).char_column(located.at.column))
    } else {
        let snippet = Snippet::source(without_c1(line)).line_start(located.at.line).path(source.name.as_str());
        title.element(snippet.annotation(AnnotationKind::Primary.span(span)))
    };
    if let Some(hint) = &finding.hint {
        group = group.element(Level::HELP.message(wrapped(hint, WIDTH - "      = help: ".len())));
    }
    vec![group]
}

/// Returns the line of `text` that contains `span`, and the position of `span` in that line. The renderer gets only
/// this line, because it would scan the whole text for each finding.
fn line_of(text: &str, span: Range<usize>) -> (&str, Range<usize>) {
    let start = text.get(..span.start).and_then(|before| before.rfind('\n')).map_or(0, |at| at + 1);
    let rest = text.get(start..).unwrap_or_default();
    let line = rest.split('\n').next().unwrap_or_default();
    let within = |at: usize| at.saturating_sub(start).min(line.len());
    (line, within(span.start)..within(span.end))
}

/// Replaces the control characters that the renderer does not escape, although terminals obey them. The replacement has
/// the same length, so that the carets stay below their words.
fn without_c1(text: &str) -> String {
    text.replace(is_c1, "\u{b7}")
}

/// Wraps each line of `text` at `width`. An indented line is to be copied, so it stays as it is.
fn wrapped(text: &str, width: usize) -> String {
    let line = |line: &str| if line.starts_with(' ') { line.to_owned() } else { wrapped_line(line, width) };
    without_c1(text).split('\n').map(line).collect::<Vec<_>>().join("\n")
}

/// Words that are longer than `width` stay whole.
fn wrapped_line(text: &str, width: usize) -> String {
    let mut wrapped = String::new();
    let mut column = 0;
    for word in text.split(' ') {
        let length = word.chars().count();
        if column > 0 {
            let fits = column + 1 + length <= width;
            wrapped.push(if fits { ' ' } else { '\n' });
            column = if fits { column + 1 } else { 0 };
        }
        wrapped.push_str(word);
        column += length;
    }
    wrapped
}

/// The last line of the output, with the number of errors and warnings.
#[must_use]
pub fn summary(files: &[(&Source, &[Located])]) -> String {
    let count = |severity| files.iter().flat_map(|(_, all)| *all).filter(|l| l.finding.severity == severity).count();
    let (errors, warnings) = (count(Severity::Error) + count(Severity::ErrorIfNew), count(Severity::Warning));
    let mut text = match files {
        [(source, _)] => source.name.clone(),
        _ => many(files.len(), "file"),
    };
    let found = match (errors, warnings) {
        (0, 0) => "no problems found".to_owned(),
        (0, warnings) => many(warnings, "warning"),
        (errors, 0) => many(errors, "error"),
        (errors, warnings) => format!("{}, {}", many(errors, "error"), many(warnings, "warning")),
    };
    let _ = write!(text, ": {found}");
    text
}

fn many(count: usize, what: &str) -> String {
    format!("{count} {what}{}", if count == 1 { "" } else { "s" })
}

/// The JSON form of a validation error or warning about a spec.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct JsonFinding<'a> {
    file: &'a str,
    line: usize,
    column: usize,
    severity: Severity,
    code: &'a str,
    message: &'a str,
    hint: Option<&'a str>,
    path: &'a SpecPath,
}

/// Formats the findings of all files as one JSON array.
///
/// # Panics
/// Never, because strings and numbers can always be serialized.
#[must_use]
pub fn json(files: &[(&Source, &[Located])]) -> String {
    let findings = files.iter().flat_map(|(source, all)| all.iter().map(|located| json_finding(source, located)));
    serde_json::to_string_pretty(&findings.collect::<Vec<_>>()).expect("strings and numbers can be serialized")
}

fn json_finding<'a>(source: &'a Source, located: &'a Located) -> JsonFinding<'a> {
    let finding = &located.finding;
    JsonFinding {
        file: &located.source(source).name,
        line: located.at.line,
        column: located.at.column,
        severity: finding.severity,
        code: finding.code,
        message: &finding.message,
        hint: finding.hint.as_deref(),
        path: &finding.path,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec;

    const TEXT: &str = "apiVersion: bricklayer/v1\ncluster: shop\ntransport: simulated\nnodes:\n  node01: {}\n  node02: {}\nvolumes:\n  data:\n    replica: 2\n    bricks: [node01:/bricks/data/brick, node20:/bricks/data/brick]\n    lockstep: false\n    options: {cluster.quorum-type: auto}\n";

    #[test]
    fn a_finding_is_drawn_with_place_line_caret_and_hint() {
        let loaded = spec::from_bytes("shop.yaml", TEXT.into());
        let drawn = human(&loaded.source, &loaded.findings, false);
        insta::assert_snapshot!(drawn);
        assert!(!drawn.contains('\u{1b}'));
        assert!(drawn.lines().all(|line| line.chars().count() <= WIDTH));
        assert!(human(&loaded.source, &loaded.findings, true).contains('\u{1b}'));
    }

    #[test]
    fn a_long_list_is_cut_and_keeps_its_errors() {
        let loaded = spec::from_bytes("shop.yaml", TEXT.into());
        let [warning, error] = &loaded.findings[..] else { panic!("{:?}", loaded.findings) };
        let findings = [vec![warning.clone(); 1_000], vec![error.clone()]].concat();
        let drawn = human(&loaded.source, &findings, false);
        assert_eq!((drawn.matches("warning[").count(), drawn.matches("error[").count()), (49, 1));
        assert!(drawn.ends_with("\nand 951 more, which `validate -o json` lists\n\n"), "{drawn}");
    }

    #[test]
    fn a_finding_in_a_very_long_line_has_only_its_position() {
        let loaded = spec::from_bytes("a.yaml", format!("{{{}x: 1}}", " ".repeat(20_000)).into());
        let drawn = human(&loaded.source, &loaded.findings, false);
        assert!(drawn.contains("a.yaml:1:20002\n") && !drawn.contains("x: 1"), "{drawn}");
    }

    #[test]
    fn the_summary_counts_errors_and_warnings() {
        let loaded = spec::from_bytes("shop.yaml", TEXT.into());
        let file = (&loaded.source, loaded.findings.as_slice());
        assert_eq!(summary(&[file]), "shop.yaml: 1 error, 1 warning");
        assert_eq!(summary(&[file, file]), "2 files: 2 errors, 2 warnings");
        assert_eq!(summary(&[(&loaded.source, &[])]), "shop.yaml: no problems found");
    }

    #[test]
    fn json_output_has_the_same_findings_with_line_and_column() {
        let loaded = spec::from_bytes("shop.yaml", TEXT.into());
        let json: serde_json::Value = serde_json::from_str(&json(&[(&loaded.source, &loaded.findings)])).unwrap();
        let second = &json[1];
        assert_eq!(
            (&second["file"], &second["line"], &second["column"]),
            (&"shop.yaml".into(), &10.into(), &41.into())
        );
        assert_eq!((&second["severity"], &second["code"]), (&"error".into(), &"unknown-node".into()));
        assert_eq!(second["path"], serde_json::json!(["volumes", "data", "bricks", "1"]));
        assert!(second["hint"].is_string() && second["message"].is_string());
    }

    #[test]
    fn findings_about_empty_huge_or_binary_files_are_printed() {
        for bytes in [Vec::new(), vec![b'x'; 2 * 1024 * 1024], b"a: \0".to_vec(), b"\xff".to_vec()] {
            let loaded = spec::from_bytes("odd.yaml", bytes);
            assert!(human(&loaded.source, &loaded.findings, false).contains("odd.yaml"));
        }
    }
}
