//! What all parts need from Linux and from other programs.

pub mod calls;
pub mod commands;
pub mod crew;
pub mod files;
pub mod mounts;
pub mod processes;
pub mod time;
pub mod units;

/// Prints a line for the journal. Unlike `eprintln`, it goes on if nobody reads that.
macro_rules! log {
    ($($text:tt)+) => { $crate::system::print_line(2, format_args!($($text)+)) };
}
pub(crate) use log;

/// Prints a line on the standard output.
macro_rules! say {
    ($($text:tt)+) => { $crate::system::print_line(1, format_args!($($text)+)) };
}
pub(crate) use say;

#[expect(clippy::disallowed_methods, reason = "this owns the streams of the agent")]
pub fn print_line(descriptor: u8, text: std::fmt::Arguments<'_>) {
    use std::io::{self, Write};

    // With one write, the lines of several processes do not mix.
    let line = format!("{text}\n");
    _ = if descriptor == 1 { io::stdout().write_all(line.as_bytes()) } else { io::stderr().write_all(line.as_bytes()) };
}
