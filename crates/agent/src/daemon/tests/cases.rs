//! The effects of each action, in order.

use lockstep::Action::{self, *};
use lockstep::{Compares, Mode, Phase, Step};

use super::Given;
use crate::notes::Note;

/// The action, the situation, and the effects. Without any change, both replicas are current in epoch 7, and the volume is
/// mounted.
pub type Case = (Action, fn(&mut Given), &'static [&'static str]);

pub const CASES: &[Case] = &[
    // The record is gone from the disk before the replica has a new name.
    (
        Renew,
        |it| {
            it.paused();
            it.node.host.left.insert("indexed".into(), "a@a1".into());
        },
        &["stop healer", "indexed removed", "save sealed_epoch=- unclean=true", "record removed", "identity a@a2 7.7"],
    ),
    (
        Greet,
        |it| (it.node.state.noted_run, it.node.state.step) = (None, Step::Healing),
        &["stop healer", "save noted_run=b1.2 step=start"],
    ),
    (Trust, |_| {}, &["save trusted=true"]),
    (Yield, |it| it.peer_record("1 10 a@a1 1"), &["stop healer", "stop workers", "record 1 12 b@b1 900"]),
    (Claim, |it| it.now.peer = None, &["stop healer", "stop workers", "record 1 8 a@a1 900"]),
    (
        Begin,
        |it| {
            it.record("1 0 none 0");
            it.peer_record("1 2 a@a1 1");
        },
        &["stop healer", "stop workers", "record 1 3 both 900"],
    ),
    (Adopt, |it| it.peer_record("1 8 a@a1 600"), &["stop healer", "stop workers", "record 1 8 a@a1 600"]),
    (
        Adopt,
        |it| {
            it.resyncing("1 8 b@b1 500", Step::Synced);
            it.peer_record("1 9 both 600");
        },
        &["stop healer", "stop workers", "save step=start blamed_run=-", "record 1 9 both 600"],
    ),
    (
        Release,
        |it| it.resyncing("1 8 a@a1 500", Step::Healed),
        &["stop healer", "stop workers", "save step=start blamed_run=-", "record 1 9 both 900"],
    ),
    // No healer, job or step outlives its epoch.
    (
        Reopen,
        |it| it.resyncing("1 8 a@a1 500", Step::Closing),
        &["stop healer", "stop workers", "save step=start", "record 1 10 a@a1 500"],
    ),
    (Fence, |_| {}, &["fence"]),
    // The count is 1 only while the client cannot reach the stale brick.
    (
        GoAlone,
        |it| it.record("1 8 b@b1 500"),
        &[
            "save reach=held reads_from=host-b",
            "firewall held 192.0.2.2",
            "save quorum_count=1",
            "client 1 host-b",
            "save reach=current",
            "firewall current 192.0.2.2",
            "close 192.0.2.1",
            "programs go on",
            "save mode=alone",
        ],
    ),
    (
        GoAlone,
        Given::paused,
        &[
            "save reach=held",
            "firewall held 192.0.2.1",
            "save quorum_count=1",
            "client 1 host-a",
            "save reach=current",
            "firewall current 192.0.2.1",
            "close 192.0.2.2",
            "programs go on",
            "save mode=alone",
        ],
    ),
    (
        Reset,
        Given::alone,
        &[
            "save quorum_count=2 reads_from=-",
            "client 2 -",
            "save reach=both",
            "firewall both 192.0.2.1",
            "programs go on",
            "save mode=together",
        ],
    ),
    (Grant, |_| {}, &["client 2 -", "firewall both", "programs go on", "permit 53.1"]),
    (
        Grant,
        Given::alone,
        &["firewall current 192.0.2.1", "client 1 host-a", "release locks of 192.0.2.2", "permit 53.1"],
    ),
    // The client is idle and needs both bricks before it reaches the stale one.
    (
        Seal,
        Given::alone,
        &[
            "save mode=paused paused_at=100000 cool_until=138000",
            "programs pause",
            "save quorum_count=2",
            "client 2 host-a",
            "save reach=both",
            "firewall both 192.0.2.1",
            "save sealed_epoch=8",
        ],
    ),
    (
        Seal,
        |it| {
            it.record("1 8 b@b1 500");
            it.now.facts.client = Phase::None;
        },
        &["client 2 -", "firewall both 192.0.2.2", "save sealed_epoch=8"],
    ),
    (Resume, |it| it.node.state.mode = Mode::Paused, &["programs resume", "save mode=together"]),
    (Disconnect, |_| {}, &["close 192.0.2.2"]),
    (Trim, |_| {}, &["work trim"]),
    (Clear, |_| {}, &["work mend,7-a1.1-b1.2 hand-over-dirty hand-over-blame sync", "save step=cleared"]),
    (
        Clear,
        |it| (it.node.state.unclean, it.now.facts.unmountable, it.decision.clears_dirty) = (true, true, false),
        &["work add-blanks request-image mend,7-a1.1-b1.2 hand-over-blame sync", "save step=cleared"],
    ),
    (
        Clear,
        |it| (it.node.state.unclean, it.now.facts.indexed, it.now.facts.peer_indexed) = (true, true, true),
        &["work trust-indices mend,7-a1.1-b1.2 hand-over-dirty hand-over-blame sync", "save step=cleared"],
    ),
    (
        Clear,
        |it| (it.node.state.step, it.decision.clears_dirty) = (Step::Synced, false),
        &["work hand-over-blame sync"],
    ),
    (
        Blame,
        |it| (it.decision.compares, it.decision.resumable) = (Compares::All, false),
        &["work mend blame-dirty compare,7-b1.2-a1.1,0,confirmed blame-dirty", "save step=naming blamed_run=b1.2"],
    ),
    (
        Blame,
        |it| {
            it.decision.compares = Compares::Changes;
            it.node.notes.write(Note::Checkpoint, "800 b@b1 confirmed").unwrap();
        },
        &["work mend blame-dirty compare,7-b1.2-a1.1,800,confirmed blame-dirty", "save step=naming blamed_run=b1.2"],
    ),
    (
        Blame,
        |it| (it.decision.compares, it.now.facts.indexed, it.now.facts.peer_indexed) = (Compares::Others, true, true),
        &[
            "work trust-indices mend blame-dirty compare,7-b1.2-a1.1,0,confirmed blame-dirty",
            "save step=naming blamed_run=b1.2",
        ],
    ),
    (Blame, |_| {}, &["work mend blame-dirty", "save step=naming"]),
    (Named, |_| {}, &["work sync find-locks", "finish healer", "save step=named"]),
    (Named, |it| it.decision.finds_locks = false, &["work sync", "finish healer", "save step=named"]),
    (Close, |_| {}, &["finish healer", "work blame-dirty clear-dirty release-locks", "save step=closing"]),
    (Heal, |_| {}, &["work sync", "finish healer", "save step=healing"]),
    (Healed, |_| {}, &["work recheck", "save step=healed"]),
    (Sync, |_| {}, &["work remove-listing require-shards sync", "save step=synced"]),
];
