//! Compares the rules with their script on facts that the model does not reach, such as a lost replica.

use fastrand::Rng;
use lockstep::{Brick, Checkpoint, Current, Facts, Link, Mode, Names, Peer, Phase, RULES, Step};
use lockstep_model::Script;

/// For each rule, how many sets of facts reach it. Each set is also compared with one fact changed.
const EXAMPLES: usize = 4;
const RANDOM_SETS: usize = 3000;

const CURRENTS: [Current; 5] = [Current::None, Current::Both, Current::Me, Current::Peer, Current::Lost];
const BRICKS: [Brick; 4] = [Brick::Up, Brick::Full, Brick::Failing, Brick::Down];
const LINKS: [Link; 3] = [Link::Ok, Link::Closed, Link::Silent];
const STEPS: [Step; 8] =
    [Step::Start, Step::Naming, Step::Named, Step::Closing, Step::Healing, Step::Healed, Step::Cleared, Step::Synced];
const BOOLS: [bool; 2] = [false, true];

/// A fact's number of values, and the function that sets it to one of them.
type Variable = (usize, fn(&mut Facts, usize));

/// Defines `VARIABLES`, and fails to compile if a fact is missing.
macro_rules! variables {
    ($($name:ident: $values:expr,)*) => {
        const VARIABLES: &[Variable] = &[$(($values.len(), |facts, index| facts.$name = $values[index]),)*];
        const _: fn(Facts) = |Facts { $($name: _,)* }| {};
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
    indexed: BOOLS,
    peer_indexed: BOOLS,
    checkpoint: [Checkpoint::None, Checkpoint::Common, Checkpoint::Foreign],
    steady: BOOLS,
}

/// Most rules need two nodes that agree, which chance alone rarely gives. So they agree for three of four seeds.
fn random_facts(seed: u64) -> Facts {
    let (mut facts, mut rng) = (Facts::default(), Rng::with_seed(seed));
    for (values, set) in VARIABLES {
        set(&mut facts, rng.usize(..values));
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

#[test]
fn the_script_agrees_on_random_facts() {
    let mut script = Script::start();
    (0..).map(random_facts).take(RANDOM_SETS).for_each(|facts| script.assert_agrees(&facts));
}

#[test]
fn the_script_agrees_in_and_around_each_rule() {
    let mut script = Script::start();
    for rule in RULES {
        let is_chosen =
            |facts: &Facts| RULES.iter().find(|it| (it.holds)(facts)).is_some_and(|it| it.name == rule.name);
        let examples: Vec<Facts> = (0..1_000_000).map(random_facts).filter(is_chosen).take(EXAMPLES).collect();
        assert_eq!(examples.len(), EXAMPLES, "too few facts reach `{}`", rule.name);
        examples.into_iter().flat_map(neighbours).for_each(|facts| script.assert_agrees(&facts));
    }
}
