//! The interface of fake programs: what they are called with and what they return.

/// The exit status and output of a simulated program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Output {
    /// The exit status, as a shell reports it.
    pub status: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Output {
    #[must_use]
    pub fn success(&self) -> bool {
        self.status == 0
    }
}

/// The arguments and standard input of a simulated program.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    pub args: &'a [&'a str],
    pub stdin: &'a str,
}

/// Exit status 0, with text on standard output.
pub fn printed(stdout: impl Into<String>) -> Output {
    Output { status: 0, stdout: stdout.into(), stderr: String::new() }
}

/// Exit status 0, without output.
pub fn silent() -> Output {
    Output::default()
}

/// Any exit status, with text on standard error.
pub fn failed(status: i32, stderr: impl Into<String>) -> Output {
    Output { status, stdout: String::new(), stderr: stderr.into() }
}

/// The result of a program that is not installed: `timeout`, which runs all programs, reports the error.
pub fn not_found(program: &str) -> Output {
    failed(127, format!("timeout: failed to run command '{program}': No such file or directory\n"))
}
