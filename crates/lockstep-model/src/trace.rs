//! Counterexamples, as text: each event, and what it has changed.

use std::collections::BTreeSet;
use std::fmt;

use crate::contents::Contents;
use crate::event::{Class, Event, Transition};
use crate::facts;
use crate::model::Model;
use crate::state::{Life, SIDES, State};

/// An execution that ends in a violation.
pub struct Counterexample {
    pub problem: &'static str,
    lines: Vec<String>,
}

impl Counterexample {
    /// `trap` has the states in which the execution then stays for ever, if the violation is one of liveness.
    pub(crate) fn new(model: &mut Model, problem: &'static str, path: &[State], trap: &[State]) -> Self {
        let mut lines = vec![format!("start: {}", changes(&State::default(), &path[0]))];
        for pair in path.windows(2) {
            let taken = transitions(model, &pair[0]).into_iter().find(|transition| transition.next == pair[1]);
            let event = describe(model, &pair[0], &taken.expect("a transition leads to each state"));
            lines.push(format!("{event:<34} {}", changes(&pair[0], &pair[1])));
        }
        let last = &path[path.len() - 1];
        for side in SIDES.into_iter().filter(|&side| last[side].life != Life::Off) {
            lines.push(format!("facts of {side:?}: {:?}", facts::gather(last, side)));
        }
        let mut repeated = BTreeSet::new();
        for state in trap.iter().take(200) {
            for transition in transitions(model, state) {
                let repeats = matches!(transition.event.class(), Class::Progress | Class::Timer);
                if repeats && transition.next != *state && trap.contains(&transition.next) {
                    repeated.insert(describe(model, state, &transition));
                }
            }
        }
        lines.extend(repeated.into_iter().map(|event| format!("for ever: {event}")));
        Self { problem, lines }
    }
}

impl fmt::Debug for Counterexample {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}\n  {}", self.problem, self.lines.join("\n  "))
    }
}

fn transitions(model: &mut Model, state: &State) -> Vec<Transition> {
    let mut found = Vec::new();
    model.add_ordinary_transitions(state, &mut found);
    model.add_faults(state, &mut found);
    found
}

fn describe(model: &mut Model, state: &State, &Transition { event, side, .. }: &Transition) -> String {
    let action = if event == Event::DaemonActs { model.next_action(state, side) } else { None };
    match (action, event.class()) {
        (Some(action), _) => format!("{side:?} {action:?}"),
        (None, Class::Fault) => format!("{side:?} {event:?} (fault)"),
        (None, _) => format!("{side:?} {event:?}"),
    }
}

fn changes(before: &State, after: &State) -> String {
    let old = fields(before);
    fields(after).into_iter().filter(|field| !old.contains(field)).collect::<Vec<_>>().join(" ")
}

fn content_fields(Contents { differ, unsynced, markers, keeper, .. }: &Contents) -> [String; 4] {
    [
        format!("differ={differ}"),
        format!("unsynced={unsynced:?}"),
        format!("markers={markers:?}"),
        format!("{keeper:?}"),
    ]
}

/// Lists a state as `path=value`, from the indented form of `Debug`.
fn fields(state: &State) -> Vec<String> {
    let State { nodes: [a, b], client, storage_cut, corosync_cut, contents } = state;
    let mut fields = vec![format!("storage_cut={storage_cut}"), format!("corosync_cut={corosync_cut}")];
    fields.extend(contents.iter().flat_map(content_fields));
    let (mut path, mut value) = (Vec::new(), String::new());
    for line in format!("A: {a:#?}\nB: {b:#?}\nclient: {client:#?}").lines().map(str::trim) {
        if let Some((name, _)) = line.split_once(": ").filter(|_| line.ends_with('{')) {
            path.push(name);
        } else if line.starts_with('}') {
            path.pop();
        } else {
            value.push_str(line);
            if value.matches(['(', '[']).count() == value.matches([')', ']']).count() {
                let field = value.trim_end_matches(',').replace(": ", "=").replace(",)", ")").replace(",]", "]");
                fields.push(format!("{}.{field}", path.join(".")));
                value.clear();
            }
        }
    }
    fields
}
