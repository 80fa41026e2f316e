//! Decides whether a failed change can be retried.

use super::{Judgement, error_message, gluster, node};
use crate::model::{Command, Output, Program};

/// The exit status with which a script asks for a retry, because the state it was planned for has changed
/// (`EX_TEMPFAIL` in sysexits.h).
const TEMPORARY_FAILURE: i32 = 75;

/// The program that controls services of rgmanager. If it fails, rgmanager has already tried all nodes.
pub(crate) const CLUSVCADM: &str = "clusvcadm";

#[must_use]
pub fn judge(command: &Command, output: &Output) -> Judgement {
    // The script `heal-now` fails only with the message of `gluster`.
    if [Program::Tool(gluster::PROGRAM), Program::Script(gluster::HEAL_NOW)].contains(&command.program) {
        return gluster::judge(command, output);
    }
    match output.status {
        0 => Judgement::Done,
        _ if command.program == Program::Script(node::INSTALL_PACKAGES) => judge_installation(output),
        TEMPORARY_FAILURE => Judgement::Busy(error_message(output)),
        _ if command.program == Program::Tool(CLUSVCADM) => Judgement::RetriesExhausted(error_message(output)),
        _ => Judgement::Refused(error_message(output)),
    }
}

/// Judges a failed installation of packages. After a failed download, the last lines of apt-get do not contain the
/// reason.
fn judge_installation(output: &Output) -> Judgement {
    let download =
        output.stderr.lines().find_map(|line| line.strip_prefix("E: ").filter(|e| e.starts_with("Failed to fetch")));
    match download {
        Some(reason) => Judgement::RetriesExhausted(reason.to_owned()),
        None => Judgement::Refused(error_message(output)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_failed_download_the_first_reason_is_shown() {
        let judged = |stderr: &str| {
            judge_installation(&Output { status: 100, stdout: "Err:1 x\n".to_owned(), stderr: stderr.to_owned() })
        };
        let stderr = "E: Failed to fetch http://deb.debian.org/a.deb  Could not connect to deb.debian.org:80\n\
                      E: Failed to fetch http://deb.debian.org/b.deb  Unable to connect to deb.debian.org:http:\n\
                      E: Some index files failed to download. They have been ignored, or old ones used instead.\n";
        let reason = "Failed to fetch http://deb.debian.org/a.deb  Could not connect to deb.debian.org:80";
        assert_eq!(judged(stderr), Judgement::RetriesExhausted(reason.to_owned()));
        let unknown = "E: Unable to locate package ngnix";
        assert_eq!(judged(unknown), Judgement::Refused(unknown.to_owned()));
    }
}
