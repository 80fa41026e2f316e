//! The files that a node needs for any channel, and the commands that use them.

use std::time::Duration;

use super::settings::FOLDER;
use crate::model::{Command, Program, ReadError, Script, script};
use crate::tools::node::installation::{Installation, OwnFile, owned};
use crate::tools::node::runtime::{agent_launcher, launcher};
use crate::tools::{field, rows};

const FILE: &str = "/usr/local/lib/bricklayer/notify";
pub(super) const ALERT_AGENT: &str = "/usr/local/lib/bricklayer/notify-alert";
/// The script with which `status` finds the cause of a failure.
const QUERY_FAILURE: &str = concat!(
    "#!/bin/sh\n# bricklayer: finds the cause of a failure, for notifications.\n",
    include_str!("../../tools/logs/cause.sh"),
    include_str!("../../tools/logs/query-failure.sh")
);
const REMOVE: Script = script!("remove-notify", "../../tools/node/owned.sh", "remove-notify.sh");

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "send [notifications](notify.md), with an alert in Pacemaker",
    files: &[
        OwnFile::program("/usr/local/lib/bricklayer/situation", agent_launcher!("situation")),
        OwnFile::program(FILE, launcher!("notify")),
        OwnFile::program("/usr/local/lib/bricklayer/query-failure", QUERY_FAILURE),
        OwnFile::program(ALERT_AGENT, include_str!("alert.sh")),
        OwnFile::plain("/etc/systemd/system/bricklayer-notify.service", include_str!("notify.service")),
        OwnFile::plain("/etc/systemd/system/bricklayer-notify.timer", include_str!("notify.timer")),
        OwnFile::plain("/etc/systemd/system/bricklayer-notify.path", include_str!("notify.path")),
    ],
    triggers: &[
        ("bricklayer-notify.timer", "the timer for notifications"),
        ("bricklayer-notify.path", "the receiver of Pacemaker's alerts"),
    ],
    state: &["/var/lib/bricklayer/notify", "/run/bricklayer/notify"],
    // The rest of the folder goes last, because it shows that something is left.
    secrets: &["/etc/bricklayer/notify/*.*", FOLDER],
    ends_with_membership: true,
    ..Installation::NOTHING
};

pub(super) fn remove() -> Command {
    Command::changes(Program::Script(REMOVE), [""; 0]).with_input(owned(&[INSTALLATION]))
}

pub(crate) fn test() -> Command {
    Command::changes(Program::Tool(FILE), ["test"]).within(Duration::from_secs(45))
}

/// Each channel in the output of [`test`], and why its delivery has failed.
pub(crate) fn read_test(output: &str) -> Result<Vec<(&str, Option<String>)>, ReadError> {
    rows(output)?.into_iter().map(|[channel, failure]| Ok((channel, field(failure)?))).collect()
}
