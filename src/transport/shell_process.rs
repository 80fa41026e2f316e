//! Runs a batch in a shell process, either on this machine or through an ssh client.

use std::io;
use std::process::{ExitStatus, Stdio};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;
use tokio::time::timeout;

use super::batch::Batch;

/// The output of the shell process until it ended or the time limit was reached.
pub(super) struct Reply {
    pub stdout: Vec<u8>,
    pub stderr: Vec<u8>,
    /// The exit status of the shell. `None` if it was still running at the time limit.
    pub status: Option<ExitStatus>,
}

impl Reply {
    /// The last line on standard error, or else how the process ended.
    pub fn error_message(&self) -> String {
        let stderr = String::from_utf8_lossy(&self.stderr);
        let last_line = stderr.lines().rev().map(str::trim).find(|line| !line.is_empty());
        match (last_line, self.status) {
            (Some(line), _) => line.to_owned(),
            (None, Some(status)) => format!("it ended without an error message ({status})"),
            (None, None) => "there was no error message".to_owned(),
        }
    }
}

/// The maximum length of standard error. It is long enough for several login banners.
const MAX_STDERR: u64 = 1 << 20;

/// Starts `shell`, sends it the program of the batch, and reads its reply.
///
/// The process runs in its own process group. Ctrl-C in a terminal goes to the whole foreground group, but a running
/// step must end normally.
pub(super) async fn exchange(mut shell: Command, batch: &Batch<'_>) -> io::Result<Reply> {
    shell.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0);
    let mut child = shell.spawn()?;
    let (stdin, stdout, stderr) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let mut reply = Reply { stdout: Vec::new(), stderr: Vec::new(), status: None };
    let send = async {
        if let Some(mut stdin) = stdin {
            // If the process no longer reads, its output and exit status show why.
            let _ = stdin.write_all(batch.program().as_bytes()).await;
        }
    };
    let run = async {
        let read_stdout = read_into(&mut reply.stdout, stdout, batch.max_reply());
        let read_stderr = read_into(&mut reply.stderr, stderr, MAX_STDERR);
        tokio::join!(send, read_stdout, read_stderr);
        child.wait().await
    };
    if let Ok(status) = timeout(batch.timeout(), run).await {
        reply.status = Some(status?);
    }
    Ok(reply)
}

/// Appends up to `max` bytes to `buffer` while they arrive, so that they are kept if the time limit is reached.
async fn read_into(buffer: &mut Vec<u8>, from: Option<impl AsyncRead + Unpin>, max: u64) {
    let Some(from) = from else { return };
    let mut from = from.take(max);
    while matches!(from.read_buf(buffer).await, Ok(1..)) {}
}
