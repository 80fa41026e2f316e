//! Asks a client for its pending requests and for the state of its translators.

use std::path::{Path, PathBuf};

use rustix::process::Signal;

use crate::daemon::pace::Pace;
use crate::system::files;
use crate::system::processes::Process;
use crate::system::time::seconds;

const FOLDER: &str = "/var/run/gluster";
const OPTIONS: &str = "callpool=yes\npriv=yes\nmem=no\niobuf=no\ninode=no\nfd=no\nhistory=no\n";

pub struct Dump(String);

impl Dump {
    pub fn of(client: Process, pace: &Pace) -> Option<Self> {
        let (options, prefix) =
            (Path::new(FOLDER).join(format!("glusterdump.{client}.options")), format!("glusterdump.{client}.dump."));
        let dumps = || -> Vec<PathBuf> {
            let names = files::names(FOLDER).unwrap_or_default();
            names
                .iter()
                .filter(|it| it.starts_with(prefix.as_bytes()))
                .map(|it| files::child(FOLDER.as_ref(), it))
                .collect()
        };
        let clean_up = || dumps().iter().for_each(|it| _ = files::remove(it));
        clean_up();
        let mut text = None;
        if files::write(&options, OPTIONS).and_then(|()| client.signal(Signal::USR1)).is_ok() {
            pace.within(seconds(2), || {
                text = dumps().iter().map(files::read_text).find(|it| it.contains("\nDUMP-END-TIME"));
                text.is_some()
            });
        }
        clean_up();
        _ = files::remove(&options);
        text.map(Self)
    }

    fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.lines().filter_map(|it| it.split_once('='))
    }

    pub fn sets_with_count(&self, count: u8) -> usize {
        self.pairs().filter(|(key, value)| *key == "quorum-count" && value.parse() == Ok(count)).count()
    }

    pub fn bricks_in_use(&self) -> usize {
        self.pairs().filter(|(key, value)| key.starts_with("child_up[") && *value == "1").count()
    }

    /// Whether no request is on its way to a brick. A lock can be awaited for any time, and does not count.
    pub fn is_idle(&self) -> bool {
        let (mut operation, mut is_replication) = ("", false);
        for pair in self.pairs() {
            match pair {
                ("op", value) => operation = value,
                ("translator", name) => {
                    is_replication = name.rsplit_once("-replicate-").is_some_and(|it| it.1.parse::<u32>().is_ok());
                }
                ("complete", "0") if is_replication && operation != "LK" => return false,
                _ => {}
            }
        }
        !self.0.contains("Unable to dump the callpool")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_for_a_lock_may_be_pending_in_an_idle_client() {
        let frame = |op, translator, complete| format!("op={op}\ntranslator={translator}\ncomplete={complete}\n");
        let harmless =
            [frame("LK", "v-replicate-0", 0), frame("WRITE", "v-replicate-0", 1), frame("WRITE", "fuse", 0)].concat();
        assert!(Dump(harmless.clone()).is_idle());
        for more in [frame("WRITE", "v-replicate-12", 0), "Unable to dump the callpool\n".to_owned()] {
            assert!(!Dump(harmless.clone() + &more).is_idle(), "{more}");
        }
    }
}
