//! A machine that records the effects of the daemon on node `a`, whose peer is `b`.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::daemon::host::{Effect, Host};
use crate::daemon::state::State;
use crate::daemon::stored::StoredFile;
use crate::error::{Result, fail};
use crate::system::time::seconds;

const STATE_FIELDS: &str = "run trusted noted_run step sealed_epoch mode reach unclean blamed_run paused_at cool_until quorum_count reads_from";

#[derive(Default)]
pub struct FakeHost {
    pub effects: Vec<String>,
    /// The effect with this index fails. If the daemon is killed, so do all after it.
    pub fails_at: Option<usize>,
    pub is_killed: bool,
    /// What the effects have left: the stored files, the saved state, the firewall and so on.
    pub left: BTreeMap<String, String>,
}

impl FakeHost {
    pub fn saved_state(&self) -> State {
        self.left["state"].parse().unwrap()
    }

    fn changes(&self, state: &State) -> Option<String> {
        let text = state.to_string();
        let fields = STATE_FIELDS.split(' ').zip(self.left["state"].split(' ').zip(text.split(' ')));
        let changes: Vec<_> =
            fields.filter(|(_, (old, new))| old != new).map(|(name, (_, new))| format!("{name}={new}")).collect();
        (!changes.is_empty()).then(|| changes.join(" "))
    }
}

impl Host for FakeHost {
    fn apply(&mut self, effect: Effect<'_>) -> Result<()> {
        let words = |all: Vec<String>| all.join(" ");
        let hosts = |all: &[std::net::IpAddr]| words(all.iter().map(ToString::to_string).collect());
        let leaves = |what: &str, value: String| (format!("{what} {value}"), Some((what.to_owned(), value)));
        let (text, left) = match effect {
            Effect::SaveState(state) => {
                let Some(changes) = self.changes(state) else { return Ok(()) };
                (format!("save {changes}"), Some(("state".to_owned(), state.to_string())))
            }
            // The id of a new replica is random.
            Effect::Store(StoredFile::Identity, text) => leaves("identity", text.replacen(&text[2..10], "a2", 1)),
            Effect::Store(file, text) => leaves(&file.to_string(), text.to_owned()),
            Effect::Remove(file) => leaves(&file.to_string(), "removed".to_owned()),
            Effect::LoadFirewall(rules) => {
                leaves("firewall", format!("{} {}", rules.reach, hosts(&rules.current)).trim().to_owned())
            }
            Effect::ConfigureClient(state) => {
                leaves("client", format!("{} {}", state.quorum_count, lockstep::OrDash(&state.reads_from)))
            }
            Effect::Pause => leaves("programs", "pause".to_owned()),
            Effect::Unpause => leaves("programs", "go on".to_owned()),
            Effect::Resume => leaves("programs", "resume".to_owned()),
            Effect::Permit(request) => leaves("permit", request.to_owned()),
            Effect::CloseConnections(addresses) => (format!("close {}", hosts(addresses)), None),
            Effect::ReleaseLocksOf(addresses) => (format!("release locks of {}", hosts(addresses)), None),
            Effect::Work(purpose) => {
                (format!("work {}", words(purpose.tasks.iter().map(ToString::to_string).collect())), None)
            }
            Effect::FinishHealer => ("finish healer".to_owned(), None),
            Effect::StopHealer => ("stop healer".to_owned(), None),
            Effect::StopWorkers => ("stop workers".to_owned(), None),
            Effect::Fence => ("fence".to_owned(), None),
        };
        let number = self.effects.len();
        self.effects.push(text);
        if self.fails_at.is_some_and(|it| number == it || (self.is_killed && number > it)) {
            fail!("it has failed");
        }
        self.left.extend(left);
        Ok(())
    }

    fn has(&self, file: StoredFile) -> bool {
        self.left.get(&file.to_string()).is_some_and(|it| it != "removed")
    }

    fn has_job(&self) -> bool {
        false
    }

    fn uptime(&self) -> Duration {
        seconds(100)
    }

    fn unix_time(&self) -> u64 {
        900
    }

    fn scale(&self, limit: Duration) -> Duration {
        limit
    }
}
