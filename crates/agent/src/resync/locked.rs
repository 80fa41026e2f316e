//! Heals data after the pause, under the locks of the client. Each new write reaches both bricks, so one pass is enough.
//!
//! GlusterFS's healer would read the parts of an image that were never written. It also takes a read that stops at a bad
//! sector for a complete one, and then clears the mark. So it gets only the marks that appear later.

use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;

use brick::volfile::{CLIENT, Graph, REPLICATE, Translator};
use brick::{Counters, Fields, GONE};

use super::marks::{self, Index, Mark};
use super::progress::{FILE_COST, Progress};
use super::replica::Replica;
use super::{contents, heal_log};
use crate::error::{Kind, Outcome, Result};
use crate::image::server::socket::{self, Answer};
use crate::notes::{Note, Notes};
use crate::system::calls;
use crate::system::commands::command;
use crate::system::crew::Crew;

/// They mostly wait for locks and disks. More would take the processors from the service.
const THREADS: usize = 4;
/// GlusterFS's healer would wait for a leaked lock for good. After this time it ends, and the daemon starts ours again.
const GLUSTER_HEALER_SECONDS: u32 = 120;

pub fn heal(replica: &Replica, log: &str) -> Result<()> {
    let mut marks = Index::Blamed.marks(replica)?.collect::<Result<Vec<_>>>()?;
    marks.retain(|it| it.counters.data > 0 && it.file.status.is_file());
    // The order on the disk.
    marks.sort_by_key(|it| it.file.status.ino());
    let progress =
        Progress::new(&replica.notes, "healing", marks.iter().map(|it| FILE_COST + it.file.status.len()).sum());
    let work = |own: &Replica, mark: &Mark| heal_file(own, mark, &progress, log);
    let mut first_failure = None;
    let result = Crew::of(THREADS, || replica.clone()).run(marks.into_iter().map(Ok), work, |_, outcome| {
        // The service may have deleted a file.
        first_failure = first_failure.take().or(outcome.unless(GONE).err());
        Ok(())
    });
    if result.as_ref().is_err_and(|it| it.kind == Kind::LockTimeout) {
        replica.notes.set(Note::Stuck)?;
    }
    result.and(first_failure.map_or(Ok(()), Err))
}

/// The blocks of a shard that the server of the image has changed, if they explain all of its mark. The server lists a
/// block before it writes it, so the list must be younger than the mark.
fn listed_blocks(replica: &Replica, Mark { file, counters }: &Mark) -> Result<Answer> {
    let shard = replica.shard_name(&file.status)?.filter(|_| counters.data < marks::CONTENTS.data);
    Ok(shard.and_then(|it| socket::ask(&replica.notes.of_image(), it).ok()?))
}

fn heal_file(replica: &Replica, mark: &Mark, progress: &Progress, log: &str) -> Result<()> {
    let Mark { file, counters } = mark;
    if let Some(blocks) = listed_blocks(replica, mark)? {
        contents::copy_blocks(replica, file.id, &blocks)?;
        progress.advance(file.status.len());
    } else {
        contents::copy(replica, file.id, progress, true)?;
    }
    if !replica.is_shard(&file.status)? {
        let _lock = replica.lock_data(file.id)?;
        replica.peer.set_status(&replica.own.get_id(file.id)?, Fields::Times)?;
    }
    marks::blame(replica, file.id, -Counters { data: counters.data, ..Counters::ZERO })?;
    progress.advance(FILE_COST);
    heal_log::add(log.as_ref(), replica, file.id);
    Ok(())
}

/// A self-heal daemon. It has no quorum, because with one it would also guess if both bricks blame each other.
fn healer_graph(replicas: &[Replica]) -> Graph {
    let of_set = |it: &Replica| [it.own.client().clone(), it.peer.client().clone(), it.replicate.clone()];
    let mut graph = Graph(replicas.iter().flat_map(of_set).collect());
    for client in graph.of_kind(CLIENT) {
        client.set("ping-timeout", "5");
    }
    for replicate in graph.of_kind(REPLICATE) {
        replicate.unset(|it| it.starts_with("quorum-") || it.starts_with("shd-max"));
        replicate.set("heal-timeout", "5").set("shd-max-threads", "4").set("iam-self-heal-daemon", "yes");
        for option in ["self-heal-daemon", "entry-self-heal", "metadata-self-heal", "data-self-heal"] {
            replicate.set(option, "on");
        }
    }
    let sets: Vec<String> = replicas.iter().map(|it| it.replicate.name.clone()).collect();
    graph.0.push(Translator::new("healer", "debug/io-stats", &sets));
    graph
}

pub fn become_gluster_healer(replicas: &[Replica], notes: &Notes, log: &str) -> Result<()> {
    const VOLFILE: &str = "healer.vol";
    notes.remove(&[Note::Progress])?;
    notes.write(VOLFILE, healer_graph(replicas))?;
    calls::end_after(GLUSTER_HEALER_SECONDS);
    let mut healer = command!("glusterfs", "--no-daemon", "--client-pid=-6", "--process-name=lockstep-healer");
    Err(healer.args(["--log-file", log, "--volfile"]).arg(notes.path(VOLFILE)).exec()).at("glusterfs")
}
