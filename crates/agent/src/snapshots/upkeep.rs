//! Carries out the decisions of `policy.rs`, and the commands of a person.

use std::fs::File;
use std::path::Path;

use rustix::fs::{XattrFlags, setxattr};
use rustix::io::Errno;
use walkdir::WalkDir;

use super::changes::measure;
use super::policy::{self, Relief};
use super::reserve;
use super::store::{ACCEPTED, EVICTED, Reason, SETTINGS_KEY, Snapshot, Store};
use crate::error::{Outcome, Result, fail};
use crate::image::btrfs;
use crate::layout::header::SnapshotCounts;
use crate::system::commands::{Run, command};
use crate::system::files;
use crate::system::time::{seconds, unix_time, within};

/// Whatever room there is, a burst is a flood if it replaces so many files, and a third of all.
const FLOOD_FILES: u64 = 100;
const SAMBA_STATE: &str = ".bricklayer-samba";

/// No decision may rest on a list that another process is changing.
fn lock(store: &Store<'_>) -> Result<File> {
    files::lock(&store.places.run.join("upkeep.lock"))
}

/// Thins the snapshots out, measures them, and looks for a flood.
pub fn review(store: &Store<'_>, counts: SnapshotCounts) -> Result<()> {
    let _lock = lock(store)?;
    for snapshot in policy::expired(&store.all()?, counts) {
        store.try_remove(snapshot)?;
    }
    let (all, accepted) = (measured(store)?, store.read_note(ACCEPTED)?);
    if all.iter().all(|it| !it.note.held) && replaces_many_files(store, policy::burst(&all, accepted))? {
        hold(store, &policy::last_good(&all, accepted))?;
    }
    Ok(())
}

fn measured(store: &Store<'_>) -> Result<Vec<Snapshot>> {
    let mut all = store.all()?;
    for index in 0..all.len() {
        let next = policy::successor(&all, index);
        let by = all[index].note.replaced.map(|it| it.by);
        // The newest one keeps what a removed probe has shown.
        if next.map_or_else(|| all.iter().any(|it| Some(it.id) == by), |next| Some(next.id) != by) {
            let replaced = next.map(|next| measure(store, &all[index], next)).transpose()?;
            store.change_note(&all[index], |note| note.replaced = replaced).unless(&[Errno::NOSPC])?;
            all[index].note.replaced = replaced;
        }
    }
    Ok(all)
}

/// An update and a rollback are meant to change much.
fn replaces_many_files(store: &Store<'_>, burst: &[Snapshot]) -> Result<bool> {
    let [first, .., last] = burst else { return Ok(false) };
    let is_many = |replaced: u64| {
        let entries = WalkDir::new(store.path(first)).into_iter().flatten().filter(|it| it.file_type().is_file());
        replaced >= FLOOD_FILES && (1..).zip(entries).all(|(count, _): (u64, _)| count <= 3 * replaced)
    };
    // The sum counts a file in each step that has changed it.
    Ok(!matches!(first.note.reason, Reason::Update | Reason::Rollback)
        && is_many(burst.iter().map(|it| it.replaced().files).sum())
        && (burst.len() == 2 || is_many(measure(store, first, last)?.files)))
}

fn hold(store: &Store<'_>, snapshots: &[&Snapshot]) -> Result<()> {
    snapshots.iter().try_for_each(|it| store.change_note(it, |note| note.held = true))
}

/// Removes snapshots until the storage has room again, or that would not help.
pub fn make_room(store: &Store<'_>) -> Result<()> {
    let _lock = lock(store)?;
    loop {
        let all = remove_probes(store)?;
        store.await_space()?;
        let order = match policy::relief(&all, store.read_note(ACCEPTED)?, store.room()?) {
            Relief::Remove(order) => order,
            Relief::Hold(snapshots) => return hold(store, &snapshots),
            Relief::Nothing => return Ok(()),
        };
        let outcomes = order.into_iter().map(|it| store.try_remove(it));
        if outcomes.into_iter().find(|it| *it != Ok(false)).transpose()?.is_none() {
            return Ok(());
        }
        store.write_note(EVICTED, &unix_time()).unless(&[Errno::NOSPC])?;
    }
}

/// Returns the other snapshots. A probe would keep the space of the file that has just filled the storage, and was deleted.
fn remove_probes(store: &Store<'_>) -> Result<Vec<Snapshot>> {
    let mut others = Vec::new();
    for snapshot in measured(store)? {
        if snapshot.note.reason != Reason::Probe || snapshot.note.held || !store.try_remove(&snapshot)? {
            others.push(snapshot);
        }
    }
    Ok(others)
}

/// Removes the files that a rollback has replaced, and sets space aside for the next one.
pub fn prepare_rollback(store: &Store<'_>) -> Result<()> {
    for number in btrfs::numbers(&store.top)?.1 {
        command!("btrfs", "subvolume", "delete", btrfs::numbered(&store.top, number)).run()?;
    }
    reserve::refill(&store.top, store.room()?)
}

/// The snapshot comes before the new checksum, so after a crash the next start takes it again.
pub fn take_before_update(store: &Store<'_>, settings: &str) -> Result<Option<String>> {
    let root = store.files()?;
    let before = files::attribute(&root, SETTINGS_KEY)?;
    if before.as_deref() == Some(settings.as_bytes()) {
        return Ok(None);
    }
    let snapshot = before.map(|_| store.take(Reason::Update)).transpose()?;
    setxattr(&root, SETTINGS_KEY, settings.as_bytes(), XattrFlags::empty()).at(&root)?;
    files::sync(root).map(|()| snapshot.map(|it| it.name))
}

fn named(store: &Store<'_>, name: &str) -> Result<Snapshot> {
    let Some(snapshot) = store.find(name)? else {
        fail!(Refused: "the image on volume {} has no snapshot `{name}`", store.places.volume);
    };
    Ok(snapshot)
}

pub fn remove(store: &Store<'_>, name: &str) -> Result<()> {
    let (_lock, snapshot) = (lock(store)?, named(store, name)?);
    let mut outcome = Ok(false);
    within(seconds(10), || {
        outcome = store.try_remove(&snapshot);
        outcome != Ok(false)
    });
    if !outcome? {
        fail!(Refused: "a backup or a restore is reading snapshot {name}");
    }
    Ok(())
}

pub fn release(store: &Store<'_>) -> Result<()> {
    let _lock = lock(store)?;
    // This one stays, so the next flood has a state before it.
    let take = || store.take(Reason::Manual);
    accept(store, &take().or_else(|error| if reserve::spend(&store.top)? { take() } else { Err(error) })?)
}

fn accept(store: &Store<'_>, from: &Snapshot) -> Result<()> {
    store.write_note(ACCEPTED, &from.id)?;
    let held = store.all()?.into_iter().filter(|it| it.note.held);
    held.into_iter().try_for_each(|it| store.change_note(&it, |note| note.held = false))
}

/// A password that was changed after an attack must not work again.
fn keep_passwords(replaced: &Path, root: &Path) -> Result<()> {
    let [from, to] = [replaced, root].map(|it| it.join(SAMBA_STATE));
    if files::status(&from)?.is_some_and(|it| it.is_dir()) && files::status(&to)?.is_none_or(|it| it.is_dir()) {
        command!("cp", "--archive", "--no-target-directory", "--remove-destination", from, to).run()?;
    }
    Ok(())
}

/// Returns the name of the snapshot that has the replaced files. Nothing may use them.
pub fn roll_back(store: &Store<'_>, name: &str) -> Result<String> {
    let (target, current) = (named(store, name)?, btrfs::numbers(&store.top)?.0);
    if policy::is_scarce(store.room()?) {
        reserve::spend(&store.top)?;
    }
    let replaced = store.take(Reason::Rollback)?;
    command!("btrfs", "subvolume", "snapshot", store.path(&target), btrfs::numbered(&store.top, current + 1)).run()?;
    // All that follows only helps the keeper, and can fail on full storage.
    _ = keep_passwords(&store.path(&replaced), &store.files()?);
    for snapshot in store.all()?.iter().filter(|it| it.id >= target.id) {
        _ = store.change_note(snapshot, |note| note.undone = snapshot.id > target.id);
    }
    _ = accept(store, &replaced);
    Ok(replaced.name)
}
