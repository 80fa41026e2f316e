//! Writes log messages from `tracing` to standard error.

use std::fmt::{self, Debug};
use std::io;

use jiff::Zoned;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;

use super::{GlobalOptions, LogFormat};
use crate::view::{Paint, TextStyle, WrappedText};

/// How the log is printed if `--log-format` is `text`.
#[derive(Clone, Copy, Debug)]
pub enum TextLog {
    /// Log lines with all fields, for files and for other programs.
    Full { colour: bool },
    /// Log lines with only the time, the cluster, the message and the reason, for a user at a terminal.
    Short(TextStyle),
}

/// Starts the log. Without `-v`, it uses `default_level`. Each command on a node is a span that logs one line when it
/// ends: with `-v` for commands that change the node, and with `-vv` for queries as well.
#[expect(clippy::disallowed_methods, reason = "the log shares standard error with `Ui`; both write whole lines")]
pub fn start(global: &GlobalOptions, default_level: &str, text: TextLog) {
    let level = match global.verbose {
        0 => default_level,
        1 => "warn,bricklayer=info",
        _ => "info,bricklayer=debug",
    };
    let levels: Targets = level.parse().expect("all levels are valid constants");
    let lines = tracing_subscriber::fmt::layer().with_writer(io::stderr);
    let log = tracing_subscriber::registry().with(levels);
    let started = match (global.log_format, text) {
        (LogFormat::Json, _) => log.with(lines.json().with_span_list(false)).try_init(),
        (LogFormat::Text, TextLog::Full { colour }) => log.with(lines.with_ansi(colour).compact()).try_init(),
        (LogFormat::Text, TextLog::Short(style)) => log.with(lines.event_format(ShortLines(style))).try_init(),
    };
    debug_assert!(started.is_ok(), "the log was started twice");
}

/// Prints the time, the cluster, the message and the reason of each event: `22:54:07 cluster01 node02 does not answer
/// (connection timed out)`.
struct ShortLines(TextStyle);

impl<S, N> FormatEvent<S, N> for ShortLines
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, _: &FmtContext<'_, S, N>, mut writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let mut fields = ShownFields::default();
        event.record(&mut fields);
        let time = Zoned::now().strftime("%H:%M:%S").to_string();
        let paint = match *event.metadata().level() {
            Level::ERROR => Paint::Bad,
            Level::WARN => Paint::Warn,
            _ => Paint::Plain,
        };
        let ShownFields { cluster, message, reason } = fields;
        let mut page = WrappedText::new(self.0);
        page.paragraph(0, 9, &[(Paint::Dim, &time), (Paint::Strong, &cluster), (paint, &message), (paint, &reason)]);
        writer.write_str(&page.finish())
    }
}

/// The fields of a `tracing` event that the short log format prints.
#[derive(Default)]
struct ShownFields {
    cluster: String,
    message: String,
    reason: String,
}

impl Visit for ShownFields {
    fn record_str(&mut self, field: &Field, value: &str) {
        if !value.is_empty() {
            self.record_debug(field, &format_args!("{value}"));
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        match field.name() {
            "cluster" => self.cluster = format!("{value:?}"),
            "message" => self.message = format!("{value:?}"),
            "because" | "error" | "why" => self.reason = format!("({value:?})"),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::sync::Arc;

    use super::*;

    #[test]
    fn a_line_for_a_terminal_has_the_time_the_cluster_and_the_message() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let writer = Arc::new(file.reopen().unwrap());
        let log = tracing_subscriber::fmt().event_format(ShortLines(TextStyle::plain())).with_writer(writer);
        tracing::subscriber::with_default(log.finish(), || {
            tracing::warn!(cluster = "c1", what = "unreachable", because = "no route", "n2 does not answer");
            tracing::info!(cluster = "c1", why = "", "change needed: start volume v");
        });
        let text = fs::read_to_string(file).unwrap();
        let lines: Vec<&str> = text.lines().map(|line| &line[8..]).collect();
        assert_eq!(lines, [" c1 n2 does not answer (no route)", " c1 change needed: start volume v"]);
    }
}
