//! Runs the shipped rules in a shell, and remembers each answer.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use crate::daemon::Action;
use crate::facts::Facts;
use crate::hash::FastHash;
use crate::state::{Side, State};

/// The text of `rules.sh`.
pub const RULES: &str = include_str!("../../../src/features/lockstep/program/rules.sh");

const RESULTS: &str = "$action $heals $compares $asks $gate $cleans $resumable $checkpoints $clears_dirty $finds_locks";

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Compares {
    Nothing,
    Changes,
    Others,
    All,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Heals {
    Nothing,
    Names,
    Files,
    Data,
}

/// The results of `decide` in the script.
#[derive(Clone, Copy)]
pub struct Decision {
    pub action: Option<Action>,
    pub asks: bool,
    pub gate: bool,
    pub heals: Heals,
    pub cleans: bool,
    pub compares: Compares,
    pub resumable: bool,
    pub checkpoints: bool,
    pub clears_dirty: bool,
    pub finds_locks: bool,
}

pub struct Rules {
    shell: Child,
    answers: BufReader<ChildStdout>,
    known: HashMap<Facts, Decision, FastHash>,
}

impl Rules {
    pub fn load(text: &str) -> Self {
        #[expect(clippy::disallowed_methods, reason = "the model is no part of the program")]
        let mut shell = Command::new("sh").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("sh starts");
        let answers = BufReader::new(shell.stdout.take().expect("the output is a pipe"));
        let mut rules = Self { shell, answers, known: HashMap::default() };
        // The rules must read no unknown fact, and run no program.
        rules.send(&format!("set -u\nPATH=/nonexistent\n{text}\n"));
        rules
    }

    pub fn decide(&mut self, state: &State, side: Side) -> Decision {
        let facts = Facts::gather(state, side);
        if let Some(decision) = self.known.get(&facts) {
            return *decision;
        }
        let assignments = facts.assignments();
        self.send(&format!("{assignments}; decide 2>&1; echo \"{RESULTS}\"\n"));
        let mut answer = String::new();
        self.answers.read_line(&mut answer).expect("sh answers");
        let decision = parse(&answer).unwrap_or_else(|| panic!("the rules printed {answer:?} for {assignments}"));
        self.known.insert(facts, decision);
        decision
    }

    fn send(&mut self, text: &str) {
        self.shell.stdin.as_mut().expect("the input is a pipe").write_all(text.as_bytes()).expect("sh reads");
    }
}

impl Drop for Rules {
    fn drop(&mut self) {
        // This closes the shell's input first, which ends it.
        let _ = self.shell.wait();
    }
}

fn parse(answer: &str) -> Option<Decision> {
    let [action, heals, compares, ref flags @ ..] = answer.split_whitespace().collect::<Vec<_>>()[..] else {
        return None;
    };
    let flags: Vec<bool> = flags.iter().map(|flag| flag.parse().ok()).collect::<Option<_>>()?;
    let [asks, gate, cleans, resumable, checkpoints, clears_dirty, finds_locks] = flags[..] else { return None };
    let heals = match heals {
        "nothing" => Heals::Nothing,
        "names" => Heals::Names,
        "files" => Heals::Files,
        "data" => Heals::Data,
        _ => return None,
    };
    let compares = match compares {
        "nothing" => Compares::Nothing,
        "changes" => Compares::Changes,
        "others" => Compares::Others,
        "all" => Compares::All,
        _ => return None,
    };
    let action = if action == "wait" { None } else { Some(Action::named(action)?) };
    Some(Decision { action, asks, gate, heals, cleans, compares, resumable, checkpoints, clears_dirty, finds_locks })
}
