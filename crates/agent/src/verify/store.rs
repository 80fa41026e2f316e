//! The files in which a job records its progress and its result. `query-verify` and the alerts read them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use serde::Serialize;
use serde_json::Value;

use super::mismatch::Kind;
use super::request::Request;
use crate::error::Result;
use crate::system::files;

pub const FORMAT_VERSION: u32 = 1;

pub struct Folders {
    /// It has a folder for each volume.
    pub stored: PathBuf,
    pub volatile: PathBuf,
}

impl Folders {
    pub fn of_node() -> Self {
        Self { stored: "/var/lib/bricklayer/verify".into(), volatile: "/run/bricklayer".into() }
    }

    pub fn job(&self, volume: &str) -> PathBuf {
        self.volatile.join(format!("verify-{volume}/job"))
    }

    pub fn result(&self, volume: &str) -> PathBuf {
        self.stored.join(volume).join("result")
    }

    pub fn last_full(&self, volume: &str) -> PathBuf {
        self.stored.join(volume).join("last-full")
    }

    pub fn schedule(&self, volume: &str) -> PathBuf {
        self.stored.join(volume).join("schedule")
    }
}

pub fn store(file: &Path, line: &str) -> Result<()> {
    file.parent().map_or(Ok(()), files::make_durable_folder)?;
    files::replace(file, &format!("{line}\n"), 0o600)
}

pub fn store_json(file: &Path, value: &impl Serialize) -> Result<()> {
    store(file, &serde_json::to_string(value)?)
}

/// `null` if the file is missing or damaged.
pub fn read_json(file: &Path) -> Value {
    serde_json::from_str(&files::read_text(file)).unwrap_or_default()
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Verification {
    pub format_version: u32,
    pub ended: String,
    pub contents: bool,
    pub entries: u64,
    pub bytes: u64,
    pub busy: usize,
    pub different: usize,
    pub differences: Vec<ListedDifference>,
    pub unreadable: BTreeSet<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ListedDifference {
    /// The groups of hosts that agree with each other.
    pub nodes: Vec<Vec<String>>,
    pub path: String,
    pub kind: Kind,
    pub intact: Vec<String>,
    pub image_ranges: Vec<(u64, u64)>,
    /// The number of blocks for each host.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub failed_checksums: BTreeMap<String, usize>,
}

#[derive(Clone, Copy, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Phase {
    #[default]
    Comparing,
    Saving,
    Healing,
    Done,
}

#[derive(Default, Serialize)]
pub struct JobState {
    arguments: Vec<String>,
    pub phase: Phase,
    entries: u64,
    bytes: u64,
    seconds: u64,
    /// The hosts that have had read errors.
    pub unreadable: BTreeSet<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub saved: Option<PathBuf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub skipped: Option<SkippedFile>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}

#[derive(Serialize)]
pub struct SkippedFile {
    pub path: String,
    pub readers: Vec<String>,
}

#[derive(Default)]
pub struct Counter(AtomicU64);

impl Counter {
    pub fn add(&self, amount: u64) {
        self.0.fetch_add(amount, Ordering::Relaxed);
    }

    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// All threads of a job share it.
pub struct Progress {
    file: PathBuf,
    began: Instant,
    state: Mutex<JobState>,
    pub entries: Counter,
    /// Only the bytes that are equal on all replicas.
    pub bytes: Counter,
}

impl Progress {
    pub fn new(file: PathBuf, request: &Request) -> Self {
        let state = Mutex::new(JobState { arguments: request.words.clone(), ..JobState::default() });
        Self { file, began: Instant::now(), state, entries: Counter::default(), bytes: Counter::default() }
    }

    /// The next report includes a change.
    pub fn state(&self) -> MutexGuard<'_, JobState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn report(&self, change: impl FnOnce(&mut JobState)) -> Result<()> {
        let mut state = self.state();
        change(&mut state);
        (state.entries, state.bytes) = (self.entries.get(), self.bytes.get());
        state.seconds = self.began.elapsed().as_secs();
        store_json(&self.file, &*state)
    }
}
