//! An image that does not mount from one replica. This mirrors `trial.sh`, and `record.py` of the image's agent.

use crate::state::{Client, Holder, Phase, Side, State};

/// The files `untouched` and `trial`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Writes {
    #[default]
    Possible,
    None,
    OnTrial,
}

impl State {
    /// Without damage, nothing reads the fact, so the other scenarios do without its states.
    fn tracks_writes(&self) -> bool {
        self.nodes.iter().any(|node| node.replica.damaged)
    }

    pub fn note_new_holder(&mut self, side: Side) {
        let is_idle = matches!(self.client.phase_on(side), Phase::None | Phase::Waiting);
        let is_untouched = self.tracks_writes() && self[side].record.holder == Holder::Both && is_idle;
        self[side].writes = if is_untouched { Writes::None } else { Writes::Possible };
    }

    pub fn begin_trial(&mut self, side: Side) {
        self[side].writes = if self[side].writes == Writes::None { Writes::OnTrial } else { Writes::Possible };
    }

    /// The client has just mounted the volume. It reads from its own brick, unless that is stale.
    pub fn mount_image(&mut self, side: Side) {
        let source = if self[side].record.holder == Holder::Only(side.other()) { side.other() } else { side };
        let fails = self[source].replica.damaged;
        if source == side {
            self[side].unmountable = fails;
        }
        self[side].writes = if fails && self[side].writes == Writes::OnTrial { Writes::None } else { Writes::Possible };
        if fails {
            // The attempt has changed the header, and perhaps replayed a part of the log.
            self[source].replica.blames_data |= self.client.count_one;
            self.client = Client::default();
        }
    }

    /// Damage that no mount has met yet is beyond the rules, so its copy does not count.
    pub fn copy_damage(&mut self, source: Side) {
        let is_kept = self[source.other()].replica.damaged || self[source].unmountable;
        self[source.other()].replica.damaged = self[source].replica.damaged && is_kept;
    }
}
