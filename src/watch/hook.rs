//! Runs the command of `--on-change` or `--on-incident` for each change in the state of a cluster.
//!
//! # Guarantees
//! - The commands run one after the other, in the order of the changes, and never delay a reconcile.
//! - A command that takes too long is killed, with everything that it has started.

use std::io;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::state_changes::StateChange;

/// How long the command may take before it is killed.
const LIMIT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub struct Notifier(mpsc::UnboundedSender<StateChange>);

impl Notifier {
    /// Starts a background task that runs the shell command `command` for each change passed to [`Self::send`].
    #[must_use]
    pub fn start(flag: &'static str, command: String) -> Self {
        let (sender, changes) = mpsc::unbounded_channel();
        tokio::spawn(run_for_each(flag, command, changes, LIMIT));
        Self(sender)
    }

    pub fn send(&self, change: StateChange) {
        // The receiver exists as long as the runtime.
        let _ = self.0.send(change);
    }
}

async fn run_for_each(flag: &str, command: String, mut changes: mpsc::UnboundedReceiver<StateChange>, limit: Duration) {
    while let Some(change) = changes.recv().await {
        let json = serde_json::to_string(&change).expect("a change consists of texts") + "\n";
        let problem = match run(&command, &json, limit).await {
            Ok(Some(status)) if status.success() => continue,
            Ok(Some(status)) => status.to_string(),
            Ok(None) => format!("killed after {} s", limit.as_secs()),
            Err(error) => error.to_string(),
        };
        let (cluster, text) = (&change.cluster, &change.text);
        tracing::warn!(
            target: "bricklayer::watch", %cluster, what = "not-notified",
            "the command of `{flag}` failed ({problem}) for: {text}"
        );
    }
}

/// Runs `command` with `input` on its standard input. Returns `None` if it was killed at the time limit.
async fn run(command: &str, input: &str, limit: Duration) -> io::Result<Option<ExitStatus>> {
    #[expect(clippy::disallowed_methods, reason = "the user's own command runs here, not on a node")]
    let mut shell = Command::new("sh");
    // What the command prints would interrupt the log, but its errors belong there.
    shell.args(["-c", command]).stdin(Stdio::piped()).stdout(Stdio::null()).process_group(0);
    let mut child = shell.spawn()?;
    let group = child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
    let stdin = child.stdin.take();
    let finish = async {
        if let Some(mut stdin) = stdin {
            // A command need not read its input.
            let _ = stdin.write_all(input.as_bytes()).await;
        }
        child.wait().await
    };
    if let Ok(status) = timeout(limit, finish).await {
        return status.map(Some);
    }
    if let Some(group) = group {
        // It can only fail if the command has just ended.
        let _ = kill_process_group(group, Signal::KILL);
    }
    child.wait().await?;
    Ok(None)
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    #[tokio::test]
    async fn a_command_that_hangs_is_killed_with_its_children_and_others_return_their_status() {
        let run = async |command| run(command, "{}\n", Duration::from_millis(500)).await.unwrap();
        assert!(run("read line && [ \"$line\" = '{}' ]").await.is_some_and(|status| status.success()));
        assert_eq!(run("exit 3").await.and_then(|status| status.code()), Some(3));
        let (folder, start) = (tempfile::tempdir().unwrap(), Instant::now());
        let file = folder.path().join("late");
        assert!(run(&format!("(sleep 2; touch {}) & wait", file.display())).await.is_none());
        assert!(start.elapsed() < Duration::from_secs(2));
        tokio::time::sleep(Duration::from_secs(2)).await;
        assert!(!file.exists());
    }
}
