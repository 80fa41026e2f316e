//! The model check of the lockstep protocol (docs/lockstep.md).
//!
//! It visits every state that two nodes can reach. It does not restate the rules: like the daemon, it
//! calls `lockstep::decide`. It does restate the facts (`facts.rs`), the actions
//! (`daemon.rs`), the checkpoints (`checkpoint.rs`, `contents.rs`) and the repairs (`damage.rs`), so change them together
//! with `crates/agent/src/daemon`. The search is its own, because liveness under fairness needs the cycles of the graph.
//!
//! # What it checks
//!
//! - **Safety.** Every replica that counts as current has every acknowledged write. The client reads no stale data.
//!   Two replicas that count as current and clean are equal. A lost file is neither read nor copied, and an image
//!   that has failed to mount is not copied.
//! - **Recovery.** Once the faults are repaired, every fair execution ends with a writing service and two current
//!   replicas, and with a checkpoint. There is no deadlock and no livelock.
//! - **Failover.** Without any repair, the service writes again if a node can prove that its working brick is current.
//! - **Availability.** After a common single fault, and during its resync, no request of the client fails.
//! - **Cost.** No full comparison follows clean reboots, or a power cut if the service goes on with the survivor's
//!   checkpoint. An interrupted comparison continues. An image needs none after a power cut of both nodes.
//!
//! [`Scenario`] lists the searches.
//!
//! # What it models
//!
//! - Two nodes with one brick each, and one client. Pacemaker can stop the service at any time, and can start it on
//!   either node, because a gate can be stale.
//! - Reports, fencing and every step can take any time. So a dead daemon is a slow one that forgets its action, and
//!   fencing that fails is slow fencing. A node that boots alone may have quorum from a third vote.
//! - The faults in `event.rs`: power loss of one or both nodes; loss of either network; a brick that dies, hangs, fills
//!   up, resets its connection, fails an `fsync` or is replaced; a dead glusterd or Corosync; a shutdown of Pacemaker;
//!   a crash of the daemon between any two operations of an action; a stale brick that is full of deleted files; and
//!   the return of a node to a snapshot. One scenario has a daemon that hangs for good, and one a system disk that is
//!   read-only or hangs until the next boot.
//! - One file, which has or lacks an acknowledged write, and its name. A power cut keeps all marks and healed names, or
//!   loses all that are not synced.
//! - GlusterFS's quorum, its delayed post-op, its choice of a brick for reads, and its choice of a source for a heal.
//! - The healer's copy without locks, which overwrites a concurrent write to both bricks.
//! - A lock that the client leaks, and its release in the next pause.
//!
//! Separate scenarios add these, with one fault of any kind, or with three losses and fewer races:
//!
//! - Writes that are not synced, so that a power cut leaves different replicas and no mark.
//! - The proposal, confirmation and acceptance of a checkpoint, and the checkpoint that a full comparison makes.
//! - The order of the file's ctime and these times. A power cut can undo a new ctime.
//! - A clock that is set back, a clean reboot with its marker, and a file system that loses its unsynced state while
//!   its node keeps running.
//! - A disk that refuses writes of the client or the healer, and leaves no mark. The failover scenario has it too.
//! - A brick that loses the file without a mark while it is down, its inspection, and the refill from the peer.
//! - An image that does not mount from one replica. A failed mount writes to it, and Pacemaker tries the other node.
//!   Damage that no mount has met is not copied. A start is one step, because no node promises anything during it.
//! - A shard of an image, and the fact `indexed`. Its writes and index entries are durable. A power cut can lose the
//!   counter of a mark, and a write to both bricks then removes the entry. `clear` hands its marks to the source.
//!
//! # What it assumes or leaves out
//!
//! - Fencing does not lie, at most one client runs, and disks honour `fsync`. The service syncs the names it creates.
//! - systemd restarts the daemon and glusterd. The fact `brick` is true, also for a brick that hangs. A mount that
//!   waits for permission gives up if its gate is closed.
//! - A report can stay in use for any time, but the next one to arrive is the sender's latest. Facts do not change
//!   between a decision and the first operation of its action.
//! - A pause expires at any time for safety, but only as a last resort for liveness. The fact `cooling` is always
//!   false, because it only delays a step.
//! - Directory listings, deletions, renames, metadata, the service's locks, and heals by the client. Several files or
//!   replica sets. The witness in tests/lab covers names and metadata on real daemons.
//! - The blocks within a shard, and so the server's list of them. The agent's tests against real bricks cover that.
//! - The peer has seen a later generation than that of a snapshot.
//! - Marks that `clear` hands to the current replica, except for an image. Those are synced before `clear` removes its
//!   own. If a power cut loses any other blame of an image, `blame` restores it from an index entry.
//! - The daemon reads a refused write in the brick's log before its next decision, and before a power cut. GlusterFS's
//!   self-heal keeps the mark if its write is refused. A reboot repairs the disk.
//! - A brick serves no client while the fact `brick` is down because of a lost file. The other replica has every
//!   acknowledged write, and keeps it. Only an outdated replica loses a file that it has marked as changed.
//! - The brick from which a client that has been alone prefers to read.
//! - Only one node of an execution keeps checkpoints. A confirmation matches only its own proposal. The daemon notices
//!   every step of the clock, and every file system that fails.
//! - A comparison reads the marks, the ctime and the data at one moment. It makes a checkpoint whenever the rules allow
//!   that, although the daemon tries only once in a resync. Writes that are not synced before the first record.
//! - A clean stop ends the client and the brick before it writes the marker. A stopped healer has no request under way.
//! - The loss of the only current replica (`current` is never `lost`), `service recover`, and a client that was mounted
//!   before the protocol was installed.

#![expect(clippy::struct_excessive_bools, reason = "a state consists of independent flags")]

mod checkpoint;
mod client;
mod comparison;
mod contents;
mod daemon;
mod damage;
mod event;
mod facts;
mod faults;
mod hash;
mod healer;
mod keeper;
mod liveness;
mod model;
mod pacemaker;
mod properties;
mod scenario;
mod search;
mod side;
mod state;
mod trace;
mod trial;

pub use contents::Safeguard;
pub use daemon::Operation;
pub use event::Event;
pub use model::Model;
pub use scenario::Scenario;
pub use search::{check, check_safety};
pub use trace::Counterexample;
