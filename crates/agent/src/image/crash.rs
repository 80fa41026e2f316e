//! Makes an image safe to use after a crash or an I/O error.

use std::collections::BTreeSet;
use std::os::unix::fs::FileExt;

use brick::{Brick, GONE, ROOT};
use rustix::fs::OFlags;
use uuid::Uuid;

use super::claim::query_all_nodes;
use super::client::{self, brick_clients, connected_bricks, image_id, shard_path};
use super::places::Places;
use crate::error::{NO_SUCH_PATH, Outcome, Result, fail};
use crate::layout::header::Claim;
use crate::layout::{SHARD_BYTES, SHARDS};
use crate::notes::{Note, Notes};
use crate::system::commands::{Run, command};
use crate::system::crew::Crew;
use crate::system::files::{self, Pages};

/// The size of an image is a multiple of this.
const SETTLED_BYTES: u64 = 1 << 20;
/// Their syncs share the waits for the disks.
const THREADS: usize = 8;

/// The number and the id of each.
fn dirty_shards(brick: &Brick) -> Result<Vec<(u64, Uuid)>> {
    let Ok(index) = Uuid::from_slice(&brick.virtual_attribute(ROOT, "glusterfs.xattrop_dirty_gfid")?) else {
        fail!("brick {} has no index of dirty files", brick.client().path());
    };
    let names = brick.names(brick.get_id(index)?.id)?.collect::<brick::Result<Vec<_>>>()?;
    let mut shards = Vec::new();
    for name in names.iter().filter(|it| !it.text.starts_with(b"dirty-")) {
        let Ok(id) = Uuid::try_parse_ascii(&name.text) else {
            fail!("the index of dirty files has the unknown entry {}", name.text.escape_ascii());
        };
        shards.extend(shard_number(brick, id).unless(GONE)?.flatten().map(|number| (number, id)));
    }
    Ok(shards)
}

/// `None` if the file is no shard.
fn shard_number(brick: &Brick, file: Uuid) -> Result<Option<u64>> {
    if brick.get_id(file)?.is_directory() {
        return Ok(None);
    }
    let path = String::from_utf8_lossy(&brick.virtual_attribute(file, "glusterfs.gfidtopath")?).into_owned();
    let Some(name) = path.trim_end_matches('\0').strip_prefix(&format!("/{SHARDS}/")) else { return Ok(None) };
    let Some(number) = name.rsplit('.').next().and_then(|it| it.parse().ok()) else {
        fail!("the shard {name} has no number");
    };
    Ok(Some(number))
}

fn written_pieces(bricks: &[Brick], shard: Uuid) -> Result<Vec<u64>> {
    let (mut pieces, mut offset) = (Vec::new(), 0);
    while offset < SHARD_BYTES {
        let data = bricks.iter().try_fold(u64::MAX, |least, it| it.next_data(shard, offset).map(|it| it.min(least)))?;
        if data >= SHARD_BYTES {
            break;
        }
        let piece = data - data % SETTLED_BYTES;
        pieces.push(piece);
        offset = piece + SETTLED_BYTES;
    }
    Ok(pieces)
}

/// Writes the data of each shard again that the last holder was changing.
///
/// Its last writes can be on only some bricks. A later heal may choose either version, also after the file system has
/// replayed its log from the other one. One of two replicas needs nothing, because lockstep copies only from it.
pub fn settle_replicas(places: &Places) -> Result<()> {
    // The list of the next server lacks those writes.
    Notes::of(&places.volume).remove(&[Note::Together])?;
    let connected = connected_bricks(places)?;
    if (brick_clients(places)?.len(), connected.len()) == (2, 1) {
        return Ok(());
    }
    let mut shards = BTreeSet::new();
    for brick in &connected {
        shards.extend(dirty_shards(brick)?);
    }
    let image = image_id(places)?;
    let pieces = shards.into_iter().map(|(number, shard)| Ok((number, written_pieces(&connected, shard)?)));
    let rewrite = |(): &(), (number, offsets): &(u64, Vec<u64>)| {
        let path = shard_path(places, image, *number);
        // A growth that was interrupted can leave a shard on only some bricks, and without data.
        let Some(shard) = files::open(&path, OFlags::RDWR | OFlags::DIRECT).unless(NO_SUCH_PATH)? else {
            return Ok(());
        };
        let mut pages = Pages::new(files::length(SETTLED_BYTES));
        for offset in offsets {
            let length = shard.read_at(pages.bytes(), *offset).at(&path)?;
            shard.write_all_at(&pages.bytes()[..length], *offset).at(&path)?;
        }
        client::sync(&shard).at(path)
    };
    Crew::of(THREADS, || ()).run(pieces, rewrite, |_, outcome| outcome)
}

fn failure_attribute(places: &Places) -> [String; 2] {
    ["--name".to_owned(), format!("bricklayer-image-{}", places.volume)]
}

/// After an I/O error, the header may not be writable. Pacemaker then carries the request for a check.
pub fn announce_failure(places: &Places, token: &str) {
    _ = command!("attrd_updater").args(failure_attribute(places)).args(["--private", "--update", token]).run();
}

pub fn has_announced_failure(places: &Places, claim: &Claim) -> Result<bool> {
    let query = query_all_nodes(&failure_attribute(places)).finish(None)?;
    Ok(query.status.success() && query.stdout.contains(&format!(r#"value="{}""#, claim.token)))
}
