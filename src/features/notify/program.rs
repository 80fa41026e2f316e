//! The files that a node needs for any channel, and the commands that use them.

use std::sync::LazyLock;
use std::time::Duration;

use crate::model::{Command, Program, ReadError, Script, script};
use crate::plan::units::RecurringJob;
use crate::tools::node::python;
use crate::tools::{field, rows};

const FILE: &str = "/usr/local/lib/bricklayer/notify";
pub(super) const ALERT_AGENT: &str = "/usr/local/lib/bricklayer/notify-alert";
const REMOVE: Script = script!("remove-notify", "../../tools/node/remove-notifier.sh", "remove-notify.sh");

const MODULES: [&str; 13] = [
    include_str!("notifier/system.py"),
    include_str!("notifier/findings.py"),
    include_str!("notifier/pacemaker.py"),
    include_str!("notifier/cluster_checks.py"),
    include_str!("notifier/backups.py"),
    include_str!("notifier/node_checks.py"),
    include_str!("notifier/ledger.py"),
    include_str!("notifier/incidents.py"),
    include_str!("notifier/channels.py"),
    include_str!("notifier/delivery.py"),
    include_str!("notifier/peers.py"),
    include_str!("notifier/rounds.py"),
    include_str!("notifier/__main__.py"),
];
static TEXT: LazyLock<String> = LazyLock::new(|| python::single_file(include_str!("notifier/__init__.py"), &MODULES));

pub(super) fn job() -> RecurringJob {
    RecurringJob {
        programs: vec![(FILE, &TEXT), (ALERT_AGENT, include_str!("alert.sh"))],
        unit_files: &[
            ("/etc/systemd/system/bricklayer-notify.service", include_str!("notify.service")),
            ("/etc/systemd/system/bricklayer-notify.timer", include_str!("notify.timer")),
            ("/etc/systemd/system/bricklayer-notify.path", include_str!("notify.path")),
        ],
        triggers: &[
            ("bricklayer-notify.timer", "the timer for notifications"),
            ("bricklayer-notify.path", "the receiver of Pacemaker's alerts"),
        ],
    }
}

pub(super) fn remove() -> Command {
    Command::changes(Program::Script(REMOVE), [""; 0])
}

pub(crate) fn test() -> Command {
    Command::changes(Program::Tool(FILE), ["test"]).within(Duration::from_secs(45))
}

/// Each channel in the output of [`test`], and why its delivery has failed.
pub(crate) fn read_test(output: &str) -> Result<Vec<(&str, Option<String>)>, ReadError> {
    rows(output)?.into_iter().map(|[channel, failure]| Ok((channel, field(failure)?))).collect()
}
