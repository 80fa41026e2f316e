//! Repeats the user's declaration that the peer is off, which Corosync and Pacemaker forget with each boot.
//!
//! Only the node with the only current replica does so. If the peer runs after all, it cannot write to the volume.

use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep::{Brick, Current, Facts, Peer};

use super::cib::View;
use crate::daemon::host::Linux;
use crate::daemon::node::Node;
use crate::error::Result;
use crate::system::commands::{Run, command};
use crate::system::time::{seconds, uptime};
use crate::system::{files, log};

/// `node confirm-off` and `cluster recover` leave a file with the name of the lost node here.
const FOLDER: &str = "/var/lib/bricklayer/declared-off";
const INTERVAL: Duration = seconds(5);

pub struct Declaration {
    path: PathBuf,
    repeat_at: Duration,
}

impl Declaration {
    pub fn about(peer: &str) -> Self {
        Self { path: Path::new(FOLDER).join(peer), repeat_at: Duration::ZERO }
    }

    /// It ends when the peer returns.
    pub fn keep(&mut self, node: &Node<Linux>, view: &View, facts: &Facts) -> Result<()> {
        if !self.path.exists() {
            return Ok(());
        }
        if facts.peer == Peer::Member {
            return files::remove(&self.path).and_then(|_| files::sync(FOLDER));
        }
        let is_survivor = (facts.current, facts.brick, facts.peer) == (Current::Me, Brick::Up, Peer::Unknown);
        let has_met_peer = node.state.noted_run.is_some() || view.is_peer_connected;
        if !is_survivor || has_met_peer || view.dc.is_none() || uptime() < self.repeat_at {
            return Ok(());
        }
        self.repeat_at = uptime() + INTERVAL;
        if view.has_quorum {
            log!("confirm that {} is off, as the user has declared", node.setup.peer);
            command!("stonith_admin", "--confirm", &node.setup.peer).run_within(seconds(5)).map(drop)
        } else {
            command!("corosync-cmapctl", "-s", "quorum.cancel_wait_for_all", "u8", "1").run_within(seconds(5)).map(drop)
        }
    }
}
