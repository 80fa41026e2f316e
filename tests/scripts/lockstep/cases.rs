//! The effects of each action of the lockstep daemon, in order. Node `a` runs it, and its peer is `b`.

pub struct ActionCase {
    pub action: &'static str,
    /// Commands for `daemon.sh`. Without any, both replicas are current in epoch 7, and the volume is mounted.
    pub given: &'static str,
    /// The action must stop if an effect fails. `?` marks the exceptions: the effect has a fallback, is optional, is no
    /// program, or follows the action.
    pub effects: &'static [&'static str],
}

const fn case(action: &'static str, given: &'static str, effects: &'static [&'static str]) -> ActionCase {
    ActionCase { action, given, effects }
}

pub const SYNC_FOLDERS: &str = "sync bricklayer lib lockstep vol";

pub const CASES: &[ActionCase] = &[
    // The record is gone from the disk before the replica has a new name.
    case(
        "renew",
        "resyncing named; sealed_epoch=8",
        &[
            "? KILL healer",
            "save sealed_epoch=- unclean=true",
            "remove record",
            "sync identity",
            SYNC_FOLDERS,
            "? write and sync identity.new: a@a2 7.7",
            "? replace identity",
            "sync identity",
            SYNC_FOLDERS,
        ],
    ),
    case("greet", "resyncing healing", &["? KILL healer", "? save noted_run=b1.2 step=start"]),
    case("trust", "", &["? save trusted=true"]),
    case(
        "yield",
        "peer_epoch=10",
        &["? write and sync record.new: 1 12 b@b1 900", "? replace record", "sync identity record", SYNC_FOLDERS],
    ),
    case(
        "claim",
        "peer=off peer_epoch=0",
        &["? write and sync record.new: 1 8 a@a1 900", "? replace record", "sync identity record", SYNC_FOLDERS],
    ),
    case(
        "begin",
        "record 0 none; peer_epoch=2",
        &["? write and sync record.new: 1 3 both 900", "? replace record", "sync identity record", SYNC_FOLDERS],
    ),
    case(
        "adopt",
        "peer_epoch=8 peer_holder=a@a1 peer_since=600 blamed_run=b1.2",
        &["? write and sync record.new: 1 8 a@a1 600", "? replace record", "sync identity record", SYNC_FOLDERS],
    ),
    case(
        "adopt",
        "record 8 b@b1; step=synced peer_epoch=9 peer_holder=both peer_since=600 blamed_run=b1.2",
        &[
            "save step=start blamed_run=-",
            "? write and sync record.new: 1 9 both 600",
            "? replace record",
            "sync identity record",
            SYNC_FOLDERS,
        ],
    ),
    case(
        "release",
        "resyncing healed; blamed_run=b1.2 cool_until=5",
        &[
            "? KILL healer",
            "save step=start blamed_run=- cool_until=0",
            "? write and sync record.new: 1 9 both 900",
            "? replace record",
            "sync identity record",
            SYNC_FOLDERS,
        ],
    ),
    // No healer, job or step outlives its epoch.
    case(
        "reopen",
        "resyncing closing; job=5000005",
        &[
            "? KILL healer",
            "? KILL job",
            "save step=start",
            "? write and sync record.new: 1 10 a@a1 500",
            "? replace record",
            "sync identity record",
            SYNC_FOLDERS,
        ],
    ),
    case("fence", "", &["? stonith_admin --reboot b --tag lockstep"]),
    case("fence", "echo off >stonith-action", &["? stonith_admin --fence b --tag lockstep"]),
    case("fence", "echo True >maintenance-mode", &[]),
    case("fence", "echo false >stonith-enabled", &[]),
    // The count is 1 only while the client cannot reach the outdated brick.
    case(
        "go_alone",
        "record 8 b@b1",
        &[
            "save reach=held reads_from=host-b",
            "firewall drops all but 192.0.2.2",
            "save quorum_count=1",
            "replace client.vol",
            "client loads quorum-count=1 read-subvolume=vol-client-1",
            "client reports",
            "save reach=current",
            "firewall rejects all but 192.0.2.2",
            "? close client's connections to [192.0.2.1]",
            "? save mode=alone",
        ],
    ),
    case(
        "go_alone",
        "paused",
        &[
            "save reach=held",
            "firewall drops all but 192.0.2.1",
            "save quorum_count=1",
            "replace client.vol",
            "client loads quorum-count=1 read-subvolume=vol-client-0",
            "client reports",
            "save reach=current",
            "firewall rejects all but 192.0.2.1",
            "? close client's connections to [192.0.2.2]",
            "? cgroup.freeze = 0",
            "? CONT postgres",
            "? save mode=alone",
        ],
    ),
    case(
        "reset",
        "alone; unmounted",
        &[
            "save quorum_count=2 reads_from=-",
            "replace client.vol",
            "save reach=both",
            "firewall accepts all",
            "? save mode=together",
        ],
    ),
    case(
        "reset",
        "paused; unmounted",
        &[
            "save reads_from=-",
            "replace client.vol",
            "firewall accepts all",
            "? cgroup.freeze = 0",
            "? CONT postgres",
            "? save mode=together",
        ],
    ),
    case("grant", "waiting", &["replace client.vol", "firewall accepts all", "? granted = 5000003.1"]),
    case(
        "grant",
        "alone; waiting",
        &[
            "firewall rejects all but 192.0.2.1",
            "replace client.vol",
            "? close connections to [192.0.2.2] with sport = 49152",
            "? granted = 5000003.1",
        ],
    ),
    // The client is idle and needs both bricks before it reaches the outdated one.
    case(
        "seal",
        "alone",
        &[
            "save mode=paused paused_at=100000 cool_until=138000",
            "? STOP postgres",
            "? cgroup.freeze = 1",
            "client reports",
            "save quorum_count=2",
            "replace client.vol",
            "client loads quorum-count=2 read-subvolume=vol-client-0",
            "client reports",
            "save reach=both",
            "firewall accepts all",
            "? save sealed_epoch=8",
        ],
    ),
    case("seal", "record 8 b@b1; unmounted", &["replace client.vol", "firewall accepts all", "? save sealed_epoch=8"]),
    case(
        "resume",
        "paused",
        &["client reports", "? cgroup.freeze = 0", "? reopen files", "? CONT postgres", "? save mode=together"],
    ),
    case("disconnect", "record 8 b@b1", &["close client's connections to [192.0.2.2]"]),
    case("trim", "", &["work trim"]),
    case(
        "clear",
        "clears_dirty=true",
        &["work mend,7---- hand-over-dirty hand-over-blame sync", "? save step=cleared"],
    ),
    case(
        "clear",
        "clears_dirty=true unclean=true",
        &["work add-blanks mend,7---- hand-over-dirty hand-over-blame sync", "? save step=cleared"],
    ),
    case(
        "clear",
        "clears_dirty=false unmountable=true",
        &["work request-image mend,7---- hand-over-blame sync", "? save step=cleared"],
    ),
    case("clear", "clears_dirty=false step=synced", &["work hand-over-blame sync"]),
    case(
        "blame",
        "compares=all checkpoint=none resumable=true",
        &[
            "? replace reason",
            "replace checkpoint",
            "work mend blame-dirty compare,7-b1.2--,900,100000 blame-dirty",
            "? save step=naming blamed_run=b1.2",
        ],
    ),
    case(
        "blame",
        "compares=all checkpoint=none resumable=false",
        &[
            "? replace reason",
            "work mend blame-dirty compare,7-b1.2--,0,confirmed blame-dirty",
            "? save step=naming blamed_run=b1.2",
        ],
    ),
    case(
        "blame",
        "compares=changes checkpoint_time=800 checkpoint_proof=confirmed",
        &["work mend blame-dirty compare,7-b1.2--,800,confirmed blame-dirty", "? save step=naming blamed_run=b1.2"],
    ),
    case(
        "blame",
        "compares=others",
        &[
            "work mend blame-dirty compare,7-b1.2--,0,confirmed,others blame-dirty",
            "? save step=naming blamed_run=b1.2",
        ],
    ),
    case("blame", "compares=nothing", &["work mend blame-dirty", "? save step=naming"]),
    case(
        "named",
        "resyncing naming; finds_locks=true",
        &["work sync find-locks", "? KILL healer", "? save step=named"],
    ),
    case(
        "named",
        "resyncing naming; finds_locks=false",
        &["remove locks", "work sync", "? KILL healer", "? save step=named"],
    ),
    case(
        "close",
        "resyncing named",
        &["? KILL healer", "work blame-dirty clear-dirty release-locks", "? save step=closing"],
    ),
    case("heal", "resyncing closing", &["work sync", "? KILL healer", "? save step=healing"]),
    case("healed", "resyncing healing", &["work recheck", "? save step=healed"]),
    case("sync", "step=cleared", &["work remove-listing require-shards sync", "? save step=synced"]),
];
