//! Extends the systemd unit of glusterd. glusterd does not start while its bricks are in split-brain, and if it
//! crashes, its bricks keep running. This also works while bricklayer is not running.

use std::fmt::Write;

use super::node::installation::{Installation, OwnFile};
use crate::model::{Command, Program, Script, script};

/// Keeps glusterd from starting during a split-brain, and stops the bricks when the node shuts down. It is
/// installed on the nodes.
const GUARD: Script = script!("guard", "../gluster/brick.sh", "../gluster/end-bricks.sh", "guard.sh");
/// Starts glusterd although other replicas do not answer.
const GO_ON_ALONE: Script = script!("go-on-alone", "go-on-alone.sh");
/// Starts glusterd although bricks of other nodes are stopped.
const START_GLUSTERD: Script = script!("start-glusterd", "start-glusterd.sh");

pub const SCRIPT_FILE: &str = "/usr/local/lib/bricklayer/guard";
/// The path of the systemd drop-in that adds the split-brain check to `glusterd.service`.
pub const UNIT_FILE: &str = "/etc/systemd/system/glusterd.service.d/bricklayer.conf";

/// A local brick and one of its remote replicas, which are checked for split-brain before glusterd starts.
#[derive(Clone, Debug)]
pub struct GuardedPair<'a> {
    pub volume: &'a str,
    /// The path of this node's brick.
    pub here: &'a str,
    /// The host of the other replica, as it is named in the volume.
    pub host: String,
    /// The path of the other replica.
    pub there: &'a str,
}

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "keep glusterd off while the replicas are in split-brain, and bricks running if glusterd crashes",
    files: &[OwnFile::plain(SCRIPT_FILE, GUARD.text)],
    state: &[UNIT_FILE],
    ..Installation::NOTHING
};

/// The text of the systemd drop-in that adds the split-brain check to `glusterd.service`.
///
/// `ExecCondition` prevents the start of glusterd if the script fails, see systemd.service(5). The settings for kills
/// and restarts are needed when glusterd crashes: the unit of Debian's package then also kills the bricks
/// (`KillMode=control-group`), and restarts glusterd only after a minute and at most six times an hour. A restarted
/// glusterd finds its running bricks and continues with them.
#[must_use]
pub fn unit(owner: &str, copies: &[GuardedPair<'_>]) -> String {
    let mut pairs = String::new();
    for GuardedPair { volume, here, host, there } in copies {
        let _ = write!(pairs, " {volume} {here} {host} {there}");
    }
    format!(include_str!("glusterd.conf"), owner = owner, pairs = pairs).replace('%', "%%")
}

/// The text of an installed drop-in with other hosts. `host` gets the volume and the path of this node's brick.
pub fn with_hosts<'a>(unit: &str, host: impl Fn(&str, &str) -> Option<&'a str>) -> Option<String> {
    let (head, arguments) = unit.rsplit_once(SCRIPT_FILE)?;
    let mut text = format!("{head}{SCRIPT_FILE}");
    for pair in arguments.split_whitespace().collect::<Vec<_>>().chunks(4) {
        let [volume, here, old, there] = pair else { return None };
        let _ = write!(text, " {volume} {here} {} {there}", host(volume, &here.replace("%%", "%")).unwrap_or(old));
    }
    Some(text + "\n")
}

/// Starts glusterd even if other replicas do not answer. This applies until the node reboots.
#[must_use]
pub fn start_without_peers() -> Command {
    Command::changes(Program::Script(GO_ON_ALONE), [] as [&str; 0])
}

/// Starts and enables glusterd without waiting for the other replicas of `pairs`. This applies only to this start.
#[must_use]
pub fn start_without(pairs: &[GuardedPair<'_>]) -> Command {
    let bricks = pairs.iter().map(|pair| format!("{}:{}", pair.host, pair.there));
    Command::changes(Program::Script(START_GLUSTERD), bricks)
}
