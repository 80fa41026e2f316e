//! Lets other processes ask the server which blocks of a shard it has changed. Any answer also shows that it is alive.
//!
//! A question is the name of the shard, or [`READS`]. Its answer is JSON.

use std::fs::{self, File, Permissions};
use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::time::Duration;

use crate::error::Result;
use crate::system::files;
use crate::system::time::seconds;

const NAME: &str = "socket";
/// Asks for the shards that the server has read since this question was last asked, from the latest on. Each range has
/// the number of one shard.
pub const READS: &str = "reads";
/// An answer needs no brick and no disk.
const LONGEST_ANSWER: Duration = seconds(15);

pub type Answer = Option<Vec<Range<u64>>>;

/// The path of a socket can have only 107 bytes.
fn with_address<T>(folder: &Path, work: impl FnOnce(String) -> io::Result<T>) -> io::Result<T> {
    let folder = File::open(folder)?;
    work(format!("/proc/self/fd/{}/{NAME}", folder.as_raw_fd()))
}

pub fn listen(folder: &Path) -> Result<UnixListener> {
    files::remove(folder.join(NAME))?;
    let listener = with_address(folder, UnixListener::bind)?;
    fs::set_permissions(folder.join(NAME), Permissions::from_mode(0o600))?;
    Ok(listener)
}

pub fn keep_answering(listener: &UnixListener, answer: impl Fn(&str) -> Answer) {
    let serve = |mut stream: UnixStream| {
        // A process that was stopped in the middle of its question must not make the server look hung.
        stream.set_read_timeout(Some(seconds(1)))?;
        let shard = io::read_to_string(&stream)?;
        stream.write_all(&serde_json::to_vec(&answer(&shard))?)
    };
    listener.incoming().for_each(|stream| _ = stream.and_then(serve));
}

/// Fails with [`io::ErrorKind::WouldBlock`] if the server hangs.
pub fn ask(folder: &Path, shard: &str) -> io::Result<Answer> {
    let (mut stream, mut answer) = (with_address(folder, UnixStream::connect)?, Vec::new());
    stream.set_read_timeout(Some(LONGEST_ANSWER))?;
    stream.write_all(shard.as_bytes())?;
    stream.shutdown(Shutdown::Write)?;
    stream.read_to_end(&mut answer)?;
    Ok(serde_json::from_slice(&answer)?)
}
