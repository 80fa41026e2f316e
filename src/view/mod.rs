//! Everything that bricklayer prints. Each view turns a model value into text, and [`Ui`] writes it to the terminal.
//!
//! Data goes to standard output. Progress, questions and errors go to standard error. The text view and the JSON view
//! of a value are made from the same value, so they have the same content.

pub mod apply_report;
pub mod backups;
pub mod benchmark;
mod buffer;
pub mod diagnostics;
pub mod dot;
pub mod drill;
pub mod explain;
pub mod file_versions;
pub mod import_report;
mod internal_files;
pub mod json;
pub mod metrics;
mod node_lists;
pub mod outage_history;
mod plan_overview;
mod plan_symbols;
pub mod plan_text;
mod progress;
pub mod runbook;
mod situation;
pub mod snapshot_list;
pub mod spec_versions;
pub mod status;
pub mod status_page;
pub mod status_summary;
mod text;
pub mod verification;

use std::io::{self, BufRead, BufReader, ErrorKind, IsTerminal, Write};

use buffer::Target;

pub use buffer::OutputBlock;
pub use progress::{RunView, StepStream};
pub use text::{Paint, TextStyle, WrappedText, clean, count, format_elapsed};

/// When to use colours.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Colour {
    /// On a terminal, unless `NO_COLOR` is set
    #[default]
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

/// Standard output or standard error.
struct Stream {
    to: Box<dyn Write + Send>,
    style: TextStyle,
    terminal: bool,
    // Whether the reader has closed the pipe, as `| head` does. The run goes on without output then.
    closed: bool,
}

impl Stream {
    fn write(&mut self, text: &str) -> io::Result<()> {
        if self.closed {
            return Ok(());
        }
        match self.to.write_all(text.as_bytes()).and_then(|()| self.to.flush()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => {
                self.closed = true;
                Ok(())
            }
            result => result,
        }
    }
}

/// The only owner of standard output, of standard error and of the answers that a user types.
pub struct Ui {
    out: Stream,
    err: Stream,
    // `None` if no user can answer, because there is no terminal.
    answers: Option<Box<dyn BufRead + Send>>,
}

impl Ui {
    /// Uses the standard streams of this process. `detail` is true with `-v`.
    #[must_use]
    #[expect(clippy::disallowed_methods, reason = "`Ui` is the only owner of these streams")]
    pub fn of_process(colour: Colour, detail: bool) -> Self {
        let width =
            terminal_size::terminal_size().map_or(TextStyle::USUAL_WIDTH, |(width, _)| usize::from(width.0).max(40));
        let stream = |to: Box<dyn Write + Send>, terminal: bool| {
            let colour = match colour {
                Colour::Always => true,
                Colour::Never => false,
                Colour::Auto => terminal && environment_allows_colour(),
            };
            Stream { to, style: TextStyle { width, colour, detail }, terminal, closed: false }
        };
        let out = stream(Box::new(io::stdout()), io::stdout().is_terminal());
        let err = stream(Box::new(io::stderr()), io::stderr().is_terminal());
        let answers = (io::stdin().is_terminal() && err.terminal)
            .then(|| Box::new(BufReader::new(io::stdin())) as Box<dyn BufRead + Send>);
        Self { out, err, answers }
    }

    /// Uses `out` and `err`, which are not terminals. Questions are answered from `answers`.
    #[must_use]
    #[cfg(test)]
    pub fn over(
        out: Box<dyn Write + Send>,
        err: Box<dyn Write + Send>,
        answers: Option<Box<dyn BufRead + Send>>,
    ) -> Self {
        let stream = |to| Stream { to, style: TextStyle::plain(), terminal: false, closed: false };
        Self { out: stream(out), err: stream(err), answers }
    }

    /// Creates a `Ui` that buffers its output in the returned block, and cannot prompt. `styles` are those of standard
    /// output and standard error.
    #[must_use]
    pub fn collecting(styles: (TextStyle, TextStyle)) -> (Self, OutputBlock) {
        let block = OutputBlock::default();
        let stream = |target, style| Stream { to: block.writer(target), style, terminal: false, closed: false };
        let (out, err) = (stream(Target::Data, styles.0), stream(Target::Talk, styles.1));
        (Self { out, err, answers: None }, block)
    }

    /// Prints the output that [`Ui::collecting`] has buffered, each text to its original stream.
    ///
    /// # Errors
    /// Fails if standard output cannot be written.
    pub fn print(&mut self, block: &OutputBlock) -> io::Result<()> {
        for (target, text) in block.take() {
            match target {
                Target::Data => self.data(&text)?,
                Target::Talk => self.message(&text),
            }
        }
        Ok(())
    }

    /// The format of standard output.
    #[must_use]
    pub fn data_style(&self) -> TextStyle {
        self.out.style
    }

    /// The format of standard error.
    #[must_use]
    pub fn message_style(&self) -> TextStyle {
        self.err.style
    }

    /// Whether progress is shown as lines that update in place. With `-v`, log lines are printed instead.
    #[must_use]
    pub fn has_live_progress(&self) -> bool {
        self.err.terminal && !self.err.style.detail
    }

    /// Writes `text` to standard output. A closed pipe is not an error.
    ///
    /// # Errors
    /// Fails if standard output cannot be written, for example because the disk is full.
    pub fn data(&mut self, text: &str) -> io::Result<()> {
        self.out.write(text)
    }

    #[must_use]
    pub fn is_data_on_terminal(&self) -> bool {
        self.out.terminal
    }

    /// Writes `text` to standard output. On a terminal, clears the screen first.
    ///
    /// # Errors
    /// Fails if standard output cannot be written.
    pub fn redraw(&mut self, text: &str) -> io::Result<()> {
        let clear = if self.out.terminal { "\x1b[H\x1b[2J" } else { "" };
        self.out.write(&format!("{clear}{text}"))
    }

    /// Whether the reader of standard output is gone, as after `| head`.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.out.closed
    }

    /// Writes `text` to standard error. Errors are ignored, because there is no other place to report them.
    pub fn message(&mut self, text: &str) {
        let _ = self.err.write(text);
    }

    pub fn error(&mut self, message: &str, hints: &[String]) {
        self.labelled("error:", Paint::Bad, message, hints);
    }

    pub fn warning(&mut self, message: &str) {
        self.labelled("warning:", Paint::Warn, message, &[]);
    }

    pub fn hint(&mut self, hint: &str) {
        self.labelled("hint:", Paint::Help, hint, &[]);
    }

    fn labelled(&mut self, label: &str, paint: Paint, message: &str, hints: &[String]) {
        let mut page = WrappedText::new(self.err.style);
        let mut lines = message.lines();
        page.paragraph(0, 2, &[(paint, label), (Paint::Plain, lines.next().unwrap_or_default())]);
        for line in lines {
            page.paragraph(2, 4, &[(Paint::Plain, line)]);
        }
        for hint in hints {
            page.paragraph(0, 2, &[(Paint::Help, "hint:"), (Paint::Plain, hint)]);
        }
        self.message(&page.finish());
    }

    /// Asks a yes-or-no question. Every answer except `y` and `yes` means no. Returns `None` if no user can answer.
    ///
    /// # Errors
    /// Fails if the answer cannot be read.
    pub fn ask(&mut self, question: &str) -> io::Result<Option<bool>> {
        let answer = self.prompt(&format!("{} [y/N] ", clean(question)))?;
        Ok(answer.map(|answer| matches!(answer.to_ascii_lowercase().as_str(), "y" | "yes")))
    }

    /// Asks the user to type `word` as a confirmation, and returns whether they did. Returns `None` if no user can
    /// answer.
    ///
    /// # Errors
    /// Fails if the answer cannot be read.
    pub fn ask_for(&mut self, question: &str, word: &str) -> io::Result<Option<bool>> {
        Ok(self.prompt(&format!("{} Type {word}: ", clean(question)))?.map(|answer| answer == word))
    }

    fn prompt(&mut self, prompt: &str) -> io::Result<Option<String>> {
        let Some(answers) = &mut self.answers else { return Ok(None) };
        self.err.write(prompt)?;
        let mut answer = String::new();
        answers.read_line(&mut answer)?;
        Ok(Some(answer.trim().to_owned()))
    }
}

/// `NO_COLOR` turns colours off if it is set and not empty, as no-color.org defines it. So does `TERM=dumb`.
fn environment_allows_colour() -> bool {
    std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
        && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
}

#[cfg(test)]
pub(crate) mod testing {
    //! A `Ui` whose output a test can read.

    use std::io::{Cursor, Write};
    use std::sync::{Arc, Mutex};

    use super::Ui;

    /// Standard output or standard error, captured for a test.
    #[derive(Clone, Default)]
    pub struct Written(Arc<Mutex<Vec<u8>>>);

    impl Written {
        pub fn text(&self) -> String {
            String::from_utf8(self.0.lock().unwrap().clone()).unwrap()
        }
    }

    impl Write for Written {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }
        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    /// Returns a `Ui`, its standard output and its standard error. `answers` is what the user types, if there is one.
    pub fn ui(answers: Option<&'static str>) -> (Ui, Written, Written) {
        let (out, err) = (Written::default(), Written::default());
        let answers = answers.map(|typed| Box::new(Cursor::new(typed)) as Box<dyn std::io::BufRead + Send>);
        (Ui::over(Box::new(out.clone()), Box::new(err.clone()), answers), out, err)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct ClosedPipe;
    impl Write for ClosedPipe {
        fn write(&mut self, _: &[u8]) -> io::Result<usize> {
            Err(ErrorKind::BrokenPipe.into())
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_closed_pipe_is_not_an_error() {
        let mut ui = Ui::over(Box::new(ClosedPipe), Box::new(ClosedPipe), None);
        assert!(ui.data("one").is_ok() && ui.data("two").is_ok());
        ui.message("three");
    }

    #[test]
    fn only_yes_counts_as_yes_and_without_a_user_there_is_no_answer() {
        for (typed, answer) in [
            (Some("y\n"), Some(true)),
            (Some("Yes\n"), Some(true)),
            (Some("\n"), Some(false)),
            (Some(""), Some(false)),
            (None, None),
        ] {
            assert_eq!(testing::ui(typed).0.ask("Go on?").unwrap(), answer, "{typed:?}");
        }
    }

    #[test]
    fn an_error_is_printed_with_its_hints() {
        let (mut ui, _, err) = testing::ui(None);
        ui.error("it broke\nsecond line", &["fix it".to_owned()]);
        assert_eq!(err.text(), "error: it broke\n  second line\nhint: fix it\n");
    }
}
