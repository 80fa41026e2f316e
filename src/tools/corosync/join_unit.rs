//! Delays the start of Pacemaker on a booting node until its bricks are healed.
//!
//! A systemd unit runs `scripts/bricklayer-join.sh` at boot, so this also works while bricklayer is not running.

use crate::model::{Script, script};
use crate::tools::node::installation::{Installation, OwnFile};

/// Starts the cluster manager after the bricks are healed. It is installed on the nodes.
const BRICKLAYER_JOIN: Script = script!("bricklayer-join", "../gluster/resume-heal.sh", "bricklayer-join.sh");

pub const UNIT: &str = "bricklayer-join.service";
pub const UNIT_FILE: &str = "/etc/systemd/system/bricklayer-join.service";
pub const SCRIPT_FILE: &str = "/usr/local/lib/bricklayer/join";

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "let a node join the cluster after its bricks are healed (`start: afterHeal`)",
    files: &[OwnFile::plain(SCRIPT_FILE, BRICKLAYER_JOIN.text)],
    units: &[UNIT],
    ..Installation::NOTHING
};

/// The parameters of `bricklayer-join.service`, which starts Pacemaker at boot once the bricks are healed.
pub struct JoinUnit<'a> {
    /// The object named in the file's `# bricklayer:` header comment, such as `cluster cluster01`.
    pub owner: &'a str,
    /// How many seconds to wait for other cluster members. If none appears, Pacemaker starts without waiting for heals.
    pub settle: u64,
    /// After how many seconds the node joins even if its bricks are not healed.
    pub timeout: u64,
    /// The volumes that must be healed before Pacemaker starts.
    pub volumes: Vec<&'a str>,
}

impl JoinUnit<'_> {
    /// The text of the unit file, see systemd.service(5).
    #[must_use]
    pub fn unit(&self) -> String {
        let Self { owner, settle, timeout, volumes } = self;
        let volumes: String = volumes.iter().flat_map(|volume| [" ", volume]).collect();
        format!(include_str!("join.service"), owner = owner, settle = settle, timeout = timeout, volumes = volumes)
    }
}
