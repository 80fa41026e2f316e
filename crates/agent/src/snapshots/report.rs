//! What `status`, `snapshot list` and the notifications read about the snapshots.

use std::path::PathBuf;

use serde::Serialize;

use super::store::{EVICTED, Snapshot, Store};
use crate::error::Result;
use crate::image::places::Places;
use crate::system::files;
use crate::system::time::unix_time;

/// So long, in seconds, the report says that a snapshot had to make room.
const EVICTION_NEWS: u64 = 24 * 3600;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    now: u64,
    size: u64,
    free: u64,
    /// From the oldest on.
    snapshots: Vec<Snapshot>,
    evicted_lately: bool,
    /// Why the last round of the keeper has failed.
    failure: Option<String>,
}

pub fn failure_note(places: &Places) -> PathBuf {
    places.run.join("snapshots.failure")
}

pub fn path(places: &Places) -> PathBuf {
    places.run.join("snapshots.json")
}

pub fn text(store: &Store<'_>) -> Result<String> {
    let (room, failure) = (store.room()?, files::read_text(failure_note(store.places)));
    Ok(serde_json::to_string(&Report {
        now: unix_time(),
        size: room.size,
        free: room.free,
        snapshots: store.all()?,
        evicted_lately: unix_time().abs_diff(store.read_note(EVICTED)?) < EVICTION_NEWS,
        failure: Some(failure).filter(|it| !it.is_empty()),
    })?)
}

pub fn publish(store: &Store<'_>) -> Result<()> {
    let _lock = files::lock(&store.places.run.join("report.lock"))?;
    files::replace(&path(store.places), &text(store)?, 0o600)
}
