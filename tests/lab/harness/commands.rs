//! Runs commands and checks their output.

use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant, SystemTime};

use serde_json::Value;

/// How long a background run of bricklayer may take.
const ENDS_WITHIN: Duration = Duration::from_secs(240);

/// Prints a line to the test's output.
#[expect(clippy::print_stdout, reason = "cargo test shows the output of failed tests")]
pub fn report(line: &str) {
    println!("{line}");
}

/// The wall-clock time, which nodes and clients share.
#[expect(clippy::disallowed_methods, reason = "real daemons use real time")]
pub fn now() -> SystemTime {
    SystemTime::now()
}

/// A completed command.
pub struct FinishedCommand {
    label: String,
    /// The exit code, or 128 plus the signal's number.
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
    pub seconds: f64,
}

/// Runs a command to completion and prints its output.
pub fn run_command(command: &mut Command, label: &str) -> FinishedCommand {
    let start = Instant::now();
    let output = command.output().unwrap_or_else(|error| panic!("{label}: {error}"));
    FinishedCommand::of(label, output.status, &output.stdout, &output.stderr, start)
}

/// The standard output of a command, which may fail.
pub fn stdout_of(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{error}"));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

impl FinishedCommand {
    fn of(label: &str, status: ExitStatus, stdout: &[u8], stderr: &[u8], start: Instant) -> Self {
        use std::os::unix::process::ExitStatusExt;
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        let run = Self {
            label: label.to_owned(),
            code: status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0)),
            stdout: text(stdout),
            stderr: text(stderr),
            seconds: start.elapsed().as_secs_f64(),
        };
        report(&format!("$ {label}\n{}{}[{} after {:.1} s]", run.stdout, run.stderr, run.code, run.seconds));
        run
    }

    /// Asserts the exit code.
    #[track_caller]
    pub fn exits(&self, code: i32) -> &Self {
        assert_eq!(self.code, code, "{}\n{}{}", self.label, self.stdout, self.stderr);
        self
    }

    /// The standard output on one line, because a message can wrap at any space.
    pub fn unwrapped_stdout(&self) -> String {
        self.stdout.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Asserts that the output contains `words`, ignoring line breaks.
    #[track_caller]
    pub fn prints(&self, words: &str) -> &Self {
        let output = format!("{} {}", self.stdout, self.stderr);
        let output: Vec<&str> = output.split_whitespace().collect();
        assert!(output.join(" ").contains(words), "`{words}` is not in\n{}{}", self.stdout, self.stderr);
        self
    }

    /// The commands in a JSON log, each with its log level.
    pub fn logged_commands(&self) -> Vec<(String, String)> {
        let events = self.stderr.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let commands = events.filter(|event| event["target"] == "bricklayer::command");
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        commands.map(|event| (text(&event["level"]), text(&event["span"]["command"]))).collect()
    }
}

/// The output of `bricklayer plan -o json`.
pub struct JsonPlan {
    steps: Vec<Value>,
    /// The exit code of `bricklayer plan`.
    pub code: i32,
}

impl JsonPlan {
    #[track_caller]
    pub(super) fn of(run: &FinishedCommand) -> Self {
        let plan: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|error| panic!("no plan: {error}"));
        Self { steps: plan["steps"].as_array().expect("a plan has steps").clone(), code: run.code }
    }

    /// The IDs of steps whose work is of this kind (`run`, `wait` or `blocked`) and that do not depend on a blocked
    /// step.
    pub fn ids(&self, kind: &str) -> Vec<&str> {
        let steps =
            self.steps.iter().filter(|step| !step["work"][kind].is_null() && step["state"]["is"] != "blockedBy");
        steps.filter_map(|step| step["id"].as_str()).collect()
    }

    #[track_caller]
    pub fn step(&self, id: &str) -> &Value {
        self.steps.iter().find(|step| step["id"] == id).unwrap_or_else(|| panic!("no step {id}"))
    }

    /// Asserts that the plan contains exactly these steps to run, in any order.
    #[track_caller]
    pub fn assert_runs(&self, ids: &[&str]) -> &Self {
        assert_eq!(self.code, 2, "{:#?}", self.steps);
        let (mut expected, mut found) = (ids.to_vec(), self.ids("run"));
        expected.sort_unstable();
        found.sort_unstable();
        assert_eq!(found, expected);
        self
    }

    /// Asserts that the step exists because `field` must change from `from` to `to`.
    #[track_caller]
    pub fn assert_change(&self, id: &str, field: &str, from: &str, to: &str) -> &Self {
        let why = self.step(id)["why"].as_array().expect("a step has reasons");
        let found = why.iter().find(|why| why["field"] == field).unwrap_or_else(|| panic!("no {field} in {why:?}"));
        assert_eq!((&found["from"], &found["to"]), (&from.into(), &to.into()));
        self
    }

    /// The IDs of steps whose risk is higher than `safe`.
    pub fn risky(&self) -> Vec<&str> {
        let risky = |step: &&Value| step["work"]["run"]["risk"].as_str().is_some_and(|risk| risk != "safe");
        self.steps.iter().filter(risky).filter_map(|step| step["id"].as_str()).collect()
    }
}

/// A command in the background.
pub struct Running {
    label: String,
    child: Child,
    start: Instant,
}

impl Running {
    #[track_caller]
    pub(super) fn start(command: &mut Command, label: &str) -> Self {
        let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the lab's script exists");
        Self { label: label.to_owned(), child, start: Instant::now() }
    }

    pub fn has_ended(&mut self) -> bool {
        self.child.try_wait().expect("it is a child process").is_some()
    }

    /// Sends a signal, given by name.
    pub fn signal(&self, name: &str) {
        #[expect(clippy::disallowed_methods, reason = "the standard library can only send SIGKILL")]
        let mut kill = Command::new("kill");
        run_command(
            kill.args(["-s", name, &self.child.id().to_string()]),
            &format!("kill -s {name} {}", self.child.id()),
        );
    }

    /// Waits for the command to complete.
    #[track_caller]
    pub fn end(self) -> FinishedCommand {
        self.end_within(ENDS_WITHIN)
    }

    #[track_caller]
    pub fn end_within(mut self, limit: Duration) -> FinishedCommand {
        while !self.has_ended() {
            assert!(self.start.elapsed() < limit, "{} did not end in time", self.label);
            sleep(Duration::from_millis(20));
        }
        let Self { label, child, start } = self;
        let output = child.wait_with_output().expect("it is a child process");
        FinishedCommand::of(&label, output.status, &output.stdout, &output.stderr, start)
    }
}
