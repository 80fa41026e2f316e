//! The seeds with which a test has ever failed, by test and by cause. Each test always runs its seeds.
//!
//! If a new seed fails, fix the cause and add the seed here.

/// A link comes back between two runs of `apply`.
const RETURNING_LINK: &[u64] = &[2192, 2267, 3596];
/// A node is off, and the pool or a brick knows it by another name than its storage name.
const LOST_NODE_WITH_OTHER_NAME: &[u64] = &[3440, 3526, 3687];

pub const RANDOM_FAULTS: &[&[u64]] = &[
    RETURNING_LINK,
    LOST_NODE_WITH_OTHER_NAME,
    // A reboot starts or ends an outdated mount.
    &[2692, 3731, 3834],
    // A fault starts or stops an unmanaged glusterd, while `/etc/hosts` has an old name.
    &[5101, 5749, 5944, 6070, 8840, 13709, 14405, 17599],
    // The only node with volumes does not report them.
    &[3648, 14700],
    // One brick is stopped, and the directory of another is lost.
    &[8412, 12271],
];

pub const RUN_TWICE: &[&[u64]] = &[RETURNING_LINK, &[2250, 2602, 2621, 2665, 2965, 3315], LOST_NODE_WITH_OTHER_NAME];

pub const TWO_OPERATORS: &[&[u64]] = &[RETURNING_LINK, LOST_NODE_WITH_OTHER_NAME];

pub const INTERFERENCE: &[&[u64]] = &[
    RETURNING_LINK,
    &[3553],
    LOST_NODE_WITH_OTHER_NAME,
    // The layout of a volume is marked as outdated twice.
    &[1101, 1111, 1173, 1197, 1487, 1619],
    // A brick directory is missing, and no glusterd reports the volumes.
    &[10113, 15699, 16011, 17667, 18453],
    // glusterd does not start on one node, and a brick directory on another has a volume ID.
    &[83, 390, 768, 819, 1210, 1498, 1636, 1986, 2043, 2100, 2102, 2357],
    // A node cannot reach the only brick that is online, and its mount is outdated.
    &[16231],
    // The mounts of a node are unknown when TLS is to be turned on.
    &[15],
];

pub const DAMAGED_PACEMAKER: &[&[u64]] = &[
    // Corosync restarts while the definitions of the services are saved.
    &[26, 27, 64, 83],
    // A database starts between two queries, before its roles exist.
    &[932],
    // The brick of one node dies, and the other node reboots. Its split-brain guard waits for the dead brick.
    &[4452, 10474, 10544, 12196, 18878, 19760],
    // The run corrects a fence device, and the heal gate opens a few seconds after the fencing.
    &[708],
    // Pacemaker adds a new node to its configuration between a dry run and the change.
    &[1799],
];

pub const SPEC_DELETIONS: &[&[u64]] = &[
    // The database runs on a node whose brick is dead, and the node with the other brick loses power.
    &[18079],
];

/// The tests of lockstep run these seeds, too.
pub const HEAL_GATE: &[&[u64]] = &[
    // Pacemaker restarts the database on a mounted volume, before the heal gate closes.
    &[968],
    // A node is a member of Corosync, but has not joined Pacemaker.
    &[980, 7218],
    // A lost node writes alone sooner than the heal gate expects.
    &[1389],
    // The agent starts on a node that still has the permanent attribute.
    &[18251],
    // The client loses the up-to-date brick and writes to the stale one, while the agent on its node is not running.
    &[3047, 5233, 6624, 6700, 7122, 7276, 7967, 10385, 11488, 13152, 15772, 15919, 18771, 19160],
    // A cut of the storage network closes the gate of the standby. The active node fails before it has opened again.
    &[6396, 7484, 8102, 15012, 16514],
];

pub const LOCKSTEP: &[&[u64]] = &[
    // The only current brick dies, and the restart of the database on its mount fails.
    &[43, 61, 62, 63, 130],
    // The same while no other node can run the service, so that the mount never stops.
    &[126],
    // Only Corosync starts again on the node that still has the mount.
    &[7958, 21346, 24415, 27444, 38754, 43702, 53965, 60987, 62673, 84361, 87961, 88131, 93095],
];

pub const FALSE_FENCING: &[&[u64]] = &[
    // The service runs nowhere after all faults are repaired.
    &[962, 1076],
];

pub const FAILOVER: &[&[u64]] = &[
    // Corosync has just died on the other node, which still counts as a member.
    &[28, 219],
    // The first fence level hangs, and the second comes after the deadline of the heal gate.
    &[667, 984],
    // Corosync has just died on the active node, and the quorum device is off.
    &[1696],
];

pub const RANDOM_LIFE: &[&[u64]] = &[
    // A volume leaves lockstep.
    &[10, 30, 50],
    // A database is converted.
    &[80, 90],
    // A node with a replica in lockstep is retired.
    &[150],
];
