//! Compares the simulator's rules with the shipped script, which `sh` runs unchanged.

use std::io::{Seek, Write};
use std::process::Command;

use super::rules::{Brick, Current, Facts, Link, Mode, Names, Peer, Phase, RULES, Step, decide};
use crate::mix;

const SCRIPT: &str = include_str!("../../../../src/features/lockstep/program/rules.sh");
/// For each rule, how many sets of facts reach it. Each set is also compared with one fact changed.
const EXAMPLES: usize = 4;
const RANDOM_SETS: usize = 3000;

const CURRENTS: [Current; 5] = [Current::None, Current::Both, Current::Me, Current::Peer, Current::Lost];
const BRICKS: [Brick; 3] = [Brick::Up, Brick::Full, Brick::Down];
const LINKS: [Link; 3] = [Link::Ok, Link::Closed, Link::Silent];
const STEPS: [Step; 8] =
    [Step::Start, Step::Naming, Step::Named, Step::Closing, Step::Healing, Step::Healed, Step::Cleared, Step::Synced];
const BOOLS: [bool; 2] = [false, true];

/// A fact's number of values, and the function that sets it to one of them.
type Variable = (usize, fn(&mut Facts, usize));

/// Defines `VARIABLES`, and the function that prints all facts for the shell.
macro_rules! variables {
    ($($name:ident: $values:expr,)*) => {
        const VARIABLES: &[Variable] = &[$(($values.len(), |facts, index| facts.$name = $values[index]),)*];

        fn assignments(facts: &Facts) -> String {
            let Facts { $($name,)* } = facts;
            [$(format!("{}={:?}", stringify!($name), $name),)*].join(" ").to_lowercase()
        }
    };
}

variables! {
    epoch: [0, 1, 2, 3],
    current: CURRENTS,
    brick: BRICKS,
    step: STEPS,
    sealed: BOOLS,
    unclean: BOOLS,
    detached: BOOLS,
    restored: BOOLS,
    untouched: BOOLS,
    unmountable: BOOLS,
    blamed: BOOLS,
    ignored: BOOLS,
    first: BOOLS,
    trusted: BOOLS,
    blames: BOOLS,
    names: [Names::Many, Names::Few, Names::None],
    client: [Phase::None, Phase::Waiting, Phase::Mounting, Phase::Mounted],
    mode: [Mode::Together, Mode::Alone, Mode::Paused],
    link: LINKS,
    overdue: BOOLS,
    stuck: BOOLS,
    cooling: BOOLS,
    peer: [Peer::Member, Peer::Off, Peer::Unknown],
    greeted: BOOLS,
    heard: BOOLS,
    peer_epoch: [0, 1, 2, 3],
    peer_current: CURRENTS,
    peer_brick: BRICKS,
    peer_step: STEPS,
    peer_sealed: BOOLS,
    peer_unclean: BOOLS,
    peer_detached: BOOLS,
    peer_restored: BOOLS,
    peer_untouched: BOOLS,
    peer_link: LINKS,
    peer_asks: BOOLS,
}

/// Most rules need two nodes that agree, which chance alone rarely gives. So they agree for three of four seeds.
fn random_facts(seed: u64) -> Facts {
    let (mut facts, mut random) = (Facts::default(), seed);
    for (values, set) in VARIABLES {
        random = mix(random);
        set(&mut facts, usize::try_from(random % *values as u64).unwrap());
    }
    if !seed.is_multiple_of(4) {
        (facts.peer, facts.greeted, facts.heard, facts.trusted) = (Peer::Member, true, true, true);
        (facts.restored, facts.peer_restored) = (false, false);
        (facts.peer_epoch, facts.peer_current) = (facts.epoch, facts.current);
    }
    facts
}

/// Every set of facts that differs from `facts` in at most one fact.
fn neighbours(facts: Facts) -> impl Iterator<Item = Facts> {
    let changes = VARIABLES.iter().flat_map(|(values, set)| (0..*values).map(move |index| (set, index)));
    changes.map(move |(set, index)| {
        let mut neighbour = facts;
        set(&mut neighbour, index);
        neighbour
    })
}

fn action_name(action: impl std::fmt::Debug) -> String {
    format!("{action:?}").replace("GoAlone", "go_alone").to_lowercase()
}

#[track_caller]
fn assert_same_decisions(sets: &[Facts]) {
    let mut lines: Vec<(String, &Facts)> = sets.iter().map(|facts| (assignments(facts), facts)).collect();
    lines.sort_by(|a, b| a.0.cmp(&b.0));
    lines.dedup_by(|a, b| a.0 == b.0);
    let mut input = tempfile::tempfile().unwrap();
    // The rules must read no unknown fact, and run no program.
    writeln!(input, "set -u\nPATH=/nonexistent\n{SCRIPT}").unwrap();
    // A simulated comparison takes no time, so it needs no checkpoint and no index.
    writeln!(input, "checkpoint=none steady=true indexed=false peer_indexed=false").unwrap();
    for (assignments, _) in &lines {
        input
            .write_all(format!("{assignments}; decide; echo \"$action $asks $gate $cleans $compares\"\n").as_bytes())
            .unwrap();
    }
    input.rewind().unwrap();
    #[expect(clippy::disallowed_methods, reason = "only this test runs the script")]
    let output = Command::new("sh").stdin(input).output().unwrap();
    let answers = String::from_utf8(output.stdout).unwrap();
    assert_eq!((&*String::from_utf8_lossy(&output.stderr), answers.lines().count()), ("", lines.len()));
    for ((assignments, facts), answer) in lines.iter().zip(answers.lines()) {
        let decision = decide(facts);
        let action = decision.action.map_or_else(|| "wait".to_owned(), action_name);
        let cleans = decision.action.is_some_and(|action| facts.cleans(action));
        let compares = if facts.compares_all() { "all" } else { "nothing" };
        assert_eq!(
            format!("{action} {} {} {cleans} {compares}", decision.asks, decision.gate),
            answer,
            "{assignments}"
        );
    }
}

#[test]
fn the_rules_decide_like_the_script_on_random_facts() {
    assert_same_decisions(&(0..).map(random_facts).take(RANDOM_SETS).collect::<Vec<_>>());
}

#[test]
fn the_rules_decide_like_the_script_in_and_around_each_of_its_lines() {
    let lines: Vec<&str> = SCRIPT.lines().filter_map(|line| line.trim().strip_prefix("when ")).collect();
    let actions: Vec<&str> = lines.iter().filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(RULES.iter().map(|(action, _)| action_name(action)).collect::<Vec<_>>(), actions);

    let mut examples = vec![Vec::new(); RULES.len()];
    let mut candidates = (0..1_000_000).map(random_facts);
    while let Some(missing) = examples.iter().position(|found| found.len() < EXAMPLES) {
        let facts = candidates.next().unwrap_or_else(|| panic!("too few facts reach `when {}`", lines[missing]));
        let found = RULES.iter().position(|(_, holds)| holds(&facts)).map(|rule| &mut examples[rule]);
        if let Some(found) = found.filter(|found| found.len() < EXAMPLES) {
            found.push(facts);
        }
    }
    assert_same_decisions(&examples.into_iter().flatten().flat_map(neighbours).collect::<Vec<_>>());
}
