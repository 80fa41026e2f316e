//! Runs each action of the daemon: undisturbed, with an effect that fails, and with a kill halfway.

mod cases;
mod host;

use lockstep::{Action, Brick, Checkpoint, Compares, Current, Decision, Facts, Holder, Link, Mode, Phase, RULES, Step};
use tempfile::TempDir;

use self::cases::CASES;
use self::host::FakeHost;
use super::actions::Situation;
use super::commands::accept_older;
use super::node::Node;
use super::setup::{Addresses, Setup};
use super::state::{Reach, State};
use crate::error::Result;
use crate::notes::{Defect, Note, Notes};
use crate::resync::Task;

pub struct Given {
    node: Node<FakeHost>,
    now: Situation,
    decision: Decision,
    _folder: TempDir,
}

impl Given {
    fn new(action: Action, change: impl FnOnce(&mut Self)) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let [node, host, peer, peer_host] = ["a", "host-a", "b", "host-b"].map(str::to_owned);
        let setup = Setup { node, host, peer, peer_host, ..Setup::default() };
        let state = State { run: "a1.1".parse().ok(), noted_run: "b1.2".parse().ok(), ..State::after_boot(true) };
        let mut node = Node::new(FakeHost::default(), setup, Notes(folder.path().into()), state);
        node.identity = "a@a1 7.7".parse().ok();
        node.addresses = Addresses { own: vec![[192, 0, 2, 1].into()], peer: vec![[192, 0, 2, 2].into()] };
        let facts = Facts { client: Phase::Mounted, ..Facts::default() };
        let peer = "b1.2,a1.1,7,both,500,up,start,false,false,false,true,false,false,-".parse().ok();
        let now = Situation { facts, peer, request: "53.1".to_owned(), would_detect_snapshot: true };
        let decision = Decision { cleans: false, ..Decision::new(&facts, Some(action)) };
        let mut given = Self { node, now, decision, _folder: folder };
        given.record("1 7 both 500");
        change(&mut given);
        given.node.host.left.insert("state".to_owned(), given.node.state.to_string());
        given
    }

    fn record(&mut self, text: &str) {
        self.node.record = text.parse().unwrap();
    }

    fn peer_record(&mut self, text: &str) {
        self.now.peer.as_mut().unwrap().record = text.parse().unwrap();
    }

    fn resyncing(&mut self, record: &str, step: Step) {
        self.record(record);
        (self.node.state.step, self.node.state.blamed_run) = (step, "b1.2".parse().ok());
    }

    fn alone(&mut self) {
        self.record("1 8 a@a1 500");
        let state = &mut self.node.state;
        (state.mode, state.reach, state.quorum_count, state.reads_from) =
            (Mode::Alone, Reach::Current, 1, Some("host-a".into()));
    }

    fn paused(&mut self) {
        self.record("1 8 a@a1 500");
        let state = &mut self.node.state;
        (state.mode, state.sealed_epoch, state.reads_from) = (Mode::Paused, Some(8), Some("host-a".into()));
    }

    fn act(&mut self) -> Result<()> {
        let (node, facts) = (&mut self.node, &mut self.now.facts);
        (facts.epoch, facts.step, facts.mode, facts.unclean) =
            (node.record.epoch, node.state.step, node.state.mode, node.state.unclean);
        facts.peer_epoch = self.now.peer.as_ref().map_or(0, |it| it.record.epoch);
        facts.current = match &node.record.holder {
            Holder::None => Current::None,
            Holder::Both => Current::Both,
            Holder::Only(it) if it.node == "a" => Current::Me,
            Holder::Only(_) => Current::Peer,
        };
        node.act(&self.now, &self.decision)
    }
}

#[test]
fn each_action_has_its_effects_in_order() {
    for &(action, change, effects) in CASES {
        let mut given = Given::new(action, change);
        // The rules choose `Trim` again at once, and the daemon waits only after a failure.
        assert_eq!(given.act().is_ok(), action != Action::Trim, "{action:?}");
        assert_eq!(given.node.host.effects, effects, "{action:?}");
    }
    assert!(RULES.iter().all(|rule| CASES.iter().any(|case| case.0 == rule.action)));
}

#[test]
fn an_action_stops_at_an_effect_that_fails() {
    for &(action, change, effects) in CASES {
        for number in 0..effects.len() {
            let mut given = Given::new(action, change);
            given.node.host.fails_at = Some(number);
            assert!(given.act().is_err(), "{action:?}: {}", effects[number]);
            let (before, after) = given.node.host.effects.split_at(number + 1);
            assert_eq!(before, &effects[..=number], "{action:?}");
            // The state that it has reached is still saved.
            assert!(after.iter().all(|it| it.starts_with("save")), "{action:?}: {after:?}");
        }
    }
}

#[test]
fn a_daemon_that_is_killed_during_an_action_reaches_the_same_state_after_its_restart() {
    for &(action, change, effects) in CASES {
        let mut undisturbed = Given::new(action, change);
        _ = undisturbed.act();
        for (number, effect) in effects.iter().enumerate() {
            let mut killed = Given::new(action, change);
            (killed.node.host.fails_at, killed.node.host.is_killed) = (Some(number), true);
            assert!(killed.act().is_err());
            let mut restarted = Given::new(action, change);
            restarted.node.state = killed.node.host.saved_state();
            restarted.node.host.left = killed.node.host.left;
            _ = restarted.act();
            assert_eq!(restarted.node.host.left, undisturbed.node.host.left, "{action:?}: {effect}");
        }
    }
}

#[test]
fn a_record_that_could_not_be_stored_is_not_acted_on() {
    let mut given = Given::new(Action::Claim, |it| it.node.host.fails_at = Some(2));
    assert!(given.act().is_err());
    assert_eq!(given.node.record.to_string(), "1 7 both 500");
}

#[test]
fn a_full_brick_is_not_trimmed_again_at_once() {
    let mut given = Given::new(Action::Trim, |_| {});
    assert!(given.act().is_err() && given.act().is_err());
    assert_eq!(given.node.host.effects, ["work trim"]);
}

#[test]
fn a_pause_that_took_too_long_is_reported_until_the_resync_ends() {
    let mut given = Given::new(Action::Reopen, Given::paused);
    (given.node.state.step, given.now.facts.peer_link) = (Step::Closing, Link::Silent);
    given.act().unwrap();
    assert_eq!(
        given.node.notes.read(Note::Problem),
        "its pause took too long, at step closing/start with links ok/silent"
    );
    assert!(given.node.firewall_rules(Current::Me).has_detour);
    given.decision.action = Some(Action::Release);
    given.act().unwrap();
    assert!(!given.node.notes.has(Note::Problem) && !given.node.firewall_rules(Current::Both).has_detour);
}

#[test]
fn no_mark_is_healed_before_a_snapshot_of_the_peer_would_be_detected() {
    let mut given = Given::new(Action::Blame, |it| it.now.would_detect_snapshot = false);
    assert!(given.act().is_err());
    assert_eq!(given.node.host.effects, [""; 0]);
}

#[test]
fn a_full_comparison_makes_one_checkpoint_and_a_new_replica_has_none() {
    let mut given =
        Given::new(Action::Blame, |it| (it.decision.compares, it.decision.resumable) = (Compares::All, true));
    given.act().unwrap();
    let (scope, peer) = (given.node.checkpoints.scope(), given.now.peer_replica("b"));
    assert!(
        scope.time > 0
            && scope.proof != "confirmed"
            && given.node.checkpoints.fact(peer.as_ref()) == Checkpoint::Common
    );
    assert!(given.node.host.effects[0].contains(&Task::Compare("7-b1.2-a1.1".to_owned(), scope).to_string()));
    for action in [Action::Renew, Action::Blame] {
        given.decision.action = Some(action);
        given.act().unwrap();
        assert!(!given.node.notes.has(Note::Checkpoint), "{action:?}");
    }
}

#[test]
fn a_node_is_untouched_only_from_a_record_with_both_replicas_until_it_may_write() {
    for (record, client, is_untouched) in [
        ("1 7 both 5", Phase::Waiting, true),
        ("1 7 both 5", Phase::None, true),
        ("1 7 both 5", Phase::Mounted, false),
        ("1 8 b@b1 5", Phase::None, false),
        ("1 0 none 0", Phase::None, false),
    ] {
        let mut given = Given::new(Action::Claim, |it| it.record(record));
        given.now.facts.client = client;
        given.node.notes.set(Note::Untouched).unwrap();
        given.act().unwrap();
        assert_eq!(given.node.notes.has(Note::Untouched), is_untouched, "{record} {client}");
        given.decision.action = Some(Action::Grant);
        given.act().unwrap();
        assert_eq!([Note::Untouched, Note::Trial].map(|it| given.node.notes.has(it)), [false, is_untouched]);
    }
}

#[test]
fn the_server_of_an_image_may_forget_its_changes_only_while_both_replicas_get_them() {
    let mut given = Given::new(Action::Grant, |_| {});
    let mut is_noted_after = |action, blames| {
        (given.decision.action, given.now.facts.blames) = (Some(action), blames);
        given.act().unwrap();
        given.node.notes.has(Note::Together)
    };
    let steps = [(Action::Grant, false), (Action::Grant, true), (Action::Grant, false), (Action::Claim, false)];
    assert_eq!(steps.map(|it| is_noted_after(it.0, it.1)), [true, false, true, false]);
    let steps = [Action::GoAlone, Action::Grant, Action::Seal, Action::Release, Action::Renew];
    assert_eq!(steps.map(|it| is_noted_after(it, false)), [false, false, false, true, false]);
}

#[test]
fn a_client_that_goes_on_with_a_full_brick_is_mounted_again_when_that_has_room() {
    for (current, brick, peer_brick, is_due) in [
        (Current::Me, Brick::Full, Brick::Full, true),
        (Current::Peer, Brick::Up, Brick::Full, true),
        (Current::Me, Brick::Up, Brick::Full, false),
        (Current::Peer, Brick::Full, Brick::Up, false),
    ] {
        let Given { node, now, _folder, .. } = Given::new(Action::GoAlone, |_| {});
        let facts = Facts { current, brick, peer_brick, mode: Mode::Together, ..now.facts };
        for action in [Some(Action::GoAlone), None] {
            node.note_failed_writes(&facts, action).unwrap();
            assert!(!node.notes.has(Note::Remount));
        }
        node.note_failed_writes(&Facts { brick: Brick::Up, peer_brick: Brick::Up, ..facts }, None).unwrap();
        assert_eq!(node.notes.has(Note::Remount), is_due, "{current:?} {brick:?} {peer_brick:?}");
    }
}

#[test]
fn older_data_is_accepted_only_for_the_defects_that_wait() {
    let given = Given::new(Action::Trust, |_| {});
    let (notes, read) = (&given.node.notes, Defect::Read(uuid::Uuid::max()));
    std::fs::create_dir(notes.defects().0).unwrap();
    notes.defects().take(Defect::Gaps).unwrap();
    assert!(accept_older(notes).is_err());
    notes.write(Note::Undecided, format_args!("damaged,{read} why")).unwrap();
    accept_older(notes).unwrap();
    assert_eq!(notes.read(Note::Accepted), format!("damaged,{read} why"));
    assert_eq!(notes.defects().new_ones(), [read, Defect::Damaged].into());
    assert!(accept_older(notes).is_err());
}
