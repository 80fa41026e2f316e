//! Runs the shipped `rules.sh` in a shell, to compare it with the rules in Rust.

use std::fmt::Debug;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use lockstep::{Facts, decide};

const TEXT: &str = include_str!("../../../src/features/lockstep/program/rules.sh");
const RESULTS: &str = "action=$action asks=$asks gate=$gate heals=$heals cleans=$cleans compares=$compares \
                       resumable=$resumable checkpoints=$checkpoints clears_dirty=$clears_dirty finds_locks=$finds_locks";

/// A shell that has loaded the rules.
pub struct Script {
    shell: Child,
    answers: BufReader<ChildStdout>,
}

impl Script {
    /// # Panics
    ///
    /// If there is no `sh`.
    #[must_use]
    pub fn start() -> Self {
        #[expect(clippy::disallowed_methods, reason = "the model is no part of the program")]
        let mut shell = Command::new("sh").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("sh starts");
        let answers = BufReader::new(shell.stdout.take().expect("the output is a pipe"));
        let mut script = Self { shell, answers };
        // The rules must read no unknown fact, and run no program.
        script.send(&format!("set -u\nPATH=/nonexistent\n{TEXT}\n"));
        script
    }

    /// # Panics
    ///
    /// Unless the script and [`decide`] have the same results for these facts.
    pub fn assert_agrees(&mut self, facts: &Facts) {
        self.send(&format!("{}; decide 2>&1; echo \"{RESULTS}\"\n", assignments(facts)));
        let mut answer = String::new();
        self.answers.read_line(&mut answer).expect("sh answers");
        let expected = assignments(&decide(facts)).replace("some(", "").replace(')', "");
        let expected = expected.replace("action=none", "action=wait").replace("goalone", "go_alone");
        assert_eq!(answer.trim_end(), expected, "rules.sh decides differently for {facts:?}");
    }

    fn send(&mut self, text: &str) {
        self.shell.stdin.as_mut().expect("the input is a pipe").write_all(text.as_bytes()).expect("sh reads");
    }
}

impl Drop for Script {
    fn drop(&mut self) {
        // This closes the shell's input first, which ends it.
        let _ = self.shell.wait();
    }
}

/// Turns `Facts { epoch: 1, current: Both }` into `epoch=1 current=both`.
fn assignments(value: &impl Debug) -> String {
    let text = format!("{value:?}").to_lowercase();
    text.split(['{', '}']).nth(1).unwrap_or_default().trim().replace(": ", "=").replace(',', "")
}
