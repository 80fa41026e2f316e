//! Gives a brick the shards that it lacks.

use std::collections::HashSet;
use std::os::unix::fs::FileExt;

use brick::{File, Name, ROOT};
use rustix::fs::OFlags;
use uuid::Uuid;

use super::contents::BLOCK;
use super::gaps::{has_gaps, has_lost_header, missing_shards};
use super::marks::Index;
use super::metadata;
use super::progress::Progress;
use super::repair::OtherReplica;
use super::replica::Replica;
use crate::error::{Kind, Result, fail};
use crate::layout::blanks::{self, Blank};
use crate::layout::{DISK, FOLDER, Image, SHARDS, SHARDS_ID};
use crate::notes::Note;
use crate::system::files;

/// Only after `lockstep recover` does it use a shard that is known to be outdated, or zeros.
pub fn fill(replica: &Replica, other: OtherReplica) -> Result<()> {
    let is_forced = replica.notes.has(Note::AcceptGaps);
    if has_lost_header(&replica.root)? {
        let folder = replica.own.get(&Name::new(ROOT, FOLDER))?.id;
        fetch(replica, &Name::new(folder, "disk"), other, is_forced)?;
    }
    let missing =
        Image::of_brick(&replica.root)?.map(|image| missing_shards(&replica.root, image, true)).transpose()?;
    let mut result = Ok(());
    for text in missing.into_iter().flatten() {
        add_folder(replica)?;
        let name = Name::new(SHARDS_ID, &*text);
        match fetch(replica, &name, other, is_forced) {
            Err(error) if error.kind == Kind::Lost && is_forced => {
                replica.notes.record_loss(format_args!("the shard {text} of the image"))?;
                remove(replica, &name)?;
                blanks::add(&replica.root, [Blank { name: text, id: Uuid::new_v4() }], || ())?;
            }
            Err(error) if error.kind == Kind::Lost => result = Err(error),
            other => other?,
        }
    }
    result.and_then(|()| replica.notes.remove(&[Note::AcceptGaps]))
}

/// The copy gets its name only when it is complete.
fn fetch(replica: &Replica, name: &Name, other: OtherReplica, is_forced: bool) -> Result<()> {
    let original = find_original(replica, name, other, is_forced)?;
    let (id, draft) = (original.id, replica.parked(original.id));
    replica.make_parking(&replica.own)?;
    remove(replica, &draft)?;
    remove(replica, name)?;
    // `xfs_repair` can remove the name alone.
    files::remove(replica.handle(id))?;
    replica.own.make_file(&draft, id)?;
    let copy = files::open(replica.handle(id), OFlags::RDWR)?;
    blanks::reserve(&copy, 0, original.size)?;
    for offset in (0..original.size).step_by(files::length(BLOCK)) {
        let data = replica.peer.read(id, offset, files::length(BLOCK))?;
        // A read stops short at a bad sector.
        if (data.len() as u64) < BLOCK.min(original.size - offset) {
            fail!("the other replica cannot read them");
        }
        if !files::is_zero(&data) {
            copy.write_all_at(&data, offset)?;
        }
    }
    copy.sync_all()?;
    blanks::inherit_flag(&replica.root, &copy)?;
    metadata::copy(&replica.peer, &replica.own, id, &replica.own.get_id(id)?)?;
    Ok(replica.own.rename(&draft, name)?)
}

fn find_original(replica: &Replica, name: &Name, other: OtherReplica, is_forced: bool) -> Result<File> {
    match other {
        OtherReplica::Off => fail!(Lost: "only the other replica can have them"),
        OtherReplica::Away => fail!("only the other replica can have them"),
        _ => {}
    }
    let original = replica.peer.find_id(name.directory)?.map(|_| replica.peer.find(name)).transpose()?;
    let Some(original) = original.flatten() else { fail!(Lost: "the other replica lacks them too") };
    let is_changed = Index::BOTH.iter().any(|it| it.entry(replica, original.id).exists());
    // A replica that is being filled has empty copies.
    let is_empty = original.size == 0
        || (other == OtherReplica::Unclean && replica.peer.next_data(original.id, 0)? >= original.size);
    if other != OtherReplica::Current && (is_changed || is_empty) {
        if !is_forced {
            fail!(Lost: "the other replica has only an older version of them");
        }
        replica.notes.record_loss(format_args!("the shard {} of the image", String::from_utf8_lossy(&name.text)))?;
    }
    Ok(original)
}

fn remove(replica: &Replica, name: &Name) -> Result<()> {
    replica.own.find(name)?.map_or(Ok(()), |_| Ok(replica.own.unlink(name)?))
}

fn ensure_directory(replica: &Replica, text: &str, id: Uuid) -> Result<()> {
    let name = Name::new(ROOT, text);
    if replica.own.find(&name)?.is_none() {
        replica.own.make_directory(&name, id)?;
    }
    Ok(())
}

fn add_folder(replica: &Replica) -> Result<()> {
    ensure_directory(replica, SHARDS, SHARDS_ID)
}

/// Gives a stale replica the shards that it lacks, but not their data. A comparison must follow.
pub fn add_as_blanks(replica: &Replica) -> Result<()> {
    if replica.root.join(DISK).exists() && !has_gaps(&replica.root, false)? {
        return Ok(());
    }
    let on_peer = |text: &str| replica.peer.find(&Name::new(ROOT, text));
    let (Some(folder), Some(_)) = (on_peer(FOLDER)?, on_peer(SHARDS)?) else { return Ok(()) };
    replica.notes.remove(&[Note::Untouched])?;
    add_folder(replica)?;
    // With this folder, the listing knows that the files are shards.
    ensure_directory(replica, FOLDER, folder.id)?;
    let (present, mut missing) = (HashSet::<_>::from_iter(files::names(replica.root.join(SHARDS))?), Vec::new());
    for entry in replica.peer.entries(SHARDS_ID)? {
        let (name, file) = entry?;
        if !present.contains(&name.text) && !file.id.is_nil() {
            missing.push(Blank { name: String::from_utf8_lossy(&name.text).into_owned(), id: file.id });
        }
    }
    let progress = Progress::new(&replica.notes, "reserving", missing.len() as u64);
    blanks::add(&replica.root, missing, || progress.advance(1))
}
