//! Tests the comparison, the saving of versions and the repair on replicas in memory.

mod checksums;
mod comparison;
mod memory;
mod repair;
mod saving;
mod timer;
mod volume;

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::TempDir;

use self::memory::{Disk, Memory};
use super::comparison::{Findings, MOST_DIFFERENCES, compare};
use super::job::Job;
use super::names::Names;
use super::pace::{BLOCK, Clock, Pace};
use super::request::Request;
use super::set::ReplicaSet;
use super::store::{Folders, Progress, read_json};
use super::tree::Tree;
use super::volume::{InnerFiles, Volume};
use crate::error::Result;
use crate::image::extents::MappedFile;
use crate::system::files;

const EQUAL: &str = "directory/equal";
const NONE: [&str; 0] = [];
/// With one byte a second, the longest wait shows how many bytes a job has spent.
const RATE: &str = "1";

type Change = Box<dyn FnMut(&[Memory; 3]) + Send>;

struct TestClock {
    replicas: [Memory; 3],
    meanwhile: Mutex<Change>,
    longest_wait: Mutex<Duration>,
}

impl Clock for TestClock {
    fn throttle(&self, duration: Duration) {
        let mut longest = self.longest_wait.lock().unwrap();
        *longest = duration.max(*longest);
    }

    fn pause(&self, _: Duration) {
        self.meanwhile.lock().unwrap()(&self.replicas);
    }
}

/// The replicas of the hosts `a`, `b` and `c`.
struct Replicas {
    trees: Vec<Tree>,
    clock: Arc<TestClock>,
    inner_files: fn() -> Vec<MappedFile>,
    folder: TempDir,
}

impl Volume for Replicas {
    fn name(&self) -> &'static str {
        "v"
    }

    fn replica_sets(&self) -> Result<Vec<Vec<Tree>>> {
        Ok(vec![self.trees.clone()])
    }

    fn require_settled(&self, _: &[Tree]) -> Result<()> {
        Ok(())
    }

    fn await_heal(&self, _: &[Tree]) -> Result<()> {
        Ok(())
    }

    fn with_inner_files(&self, save: &dyn Fn(InnerFiles<'_>) -> Result<()>) -> Result<()> {
        save(&mut (self.inner_files)().into_iter())
    }
}

impl Replicas {
    fn new() -> Self {
        let replicas = [(); 3].map(|()| Memory::new());
        let tree = |(host, replica): (&str, &Memory)| Tree {
            host: host.to_owned(),
            blame_key: host.to_owned(),
            lock_domain: String::new(),
            has_data: true,
            replica: Box::new(replica.clone()),
        };
        let trees = ["a", "b", "c"].into_iter().zip(&replicas).map(tree).collect();
        let clock =
            Arc::new(TestClock { replicas, meanwhile: Mutex::new(Box::new(|_| ())), longest_wait: Mutex::default() });
        let this = Self { trees, clock, inner_files: Vec::new, folder: tempfile::tempdir().unwrap() };
        this.write(EQUAL, b"data");
        this
    }

    fn on(&self, host: char) -> MutexGuard<'_, Disk> {
        self.clock.replicas["abc".find(host).unwrap()].disk()
    }

    fn on_all(&self, change: impl Fn(&mut Disk)) {
        self.clock.replicas.iter().for_each(|it| change(&mut it.disk()));
    }

    fn write(&self, path: &str, data: &[u8]) {
        self.on_all(|it| it.add(path, data));
    }

    fn spoil(&self, host: char, path: &str, offset: u64) {
        self.on(host).file(path).write_at(offset, b"garbage");
    }

    fn damage(&self, host: char, path: &str, sectors: &[u64]) {
        self.on(host).file(path).bad_sectors = sectors.to_vec();
    }

    /// Makes the change in each pause.
    fn meanwhile(&self, change: impl FnMut(&[Memory; 3]) + Send + 'static) {
        *self.clock.meanwhile.lock().unwrap() = Box::new(change);
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().canonicalize().unwrap().join(name)
    }

    fn set(&self) -> ReplicaSet {
        let request = Request::parse(&["full", RATE]).unwrap();
        let pace = Pace::new(request.rate, self.clock.clone(), Progress::new(self.path("progress"), &request));
        ReplicaSet { trees: self.trees.clone(), pace: Arc::new(pace), compares_contents: true }
    }

    fn compare_set(&self, set: &ReplicaSet) -> Findings {
        compare(self, set, vec![Names::default()], MOST_DIFFERENCES).unwrap()
    }

    fn compare(&self) -> Findings {
        self.compare_set(&self.set())
    }

    /// Returns the job's state and the last result in one object.
    fn run(&self, words: &[&str]) -> Value {
        let folders = Folders { stored: self.path("stored"), volatile: self.path("run") };
        Job::new(self, &folders, &Request::parse(words).unwrap(), self.clock.clone()).run().unwrap();
        let objects = [folders.result("v"), folders.job("v")].map(|it| read_json(&it).as_object().cloned());
        Value::Object(objects.into_iter().flatten().flatten().collect())
    }

    fn verify(&self) -> Value {
        self.run(&["full", RATE])
    }

    /// `blamed` lists the marks that the job has left, as `PATH HOST`.
    fn act(&self, action: &str, argument: &str) -> Value {
        let mut job = self.run(&["full", RATE, action, self.path("saved").to_str().unwrap(), argument]);
        assert_eq!(job["phase"], "done", "{job}");
        job["blamed"] = self.clock.replicas.iter().flat_map(|it| it.disk().take_marks(&Names::default())).collect();
        job
    }

    fn blamed(&self, action: &str, source: &str) -> Vec<String> {
        serde_json::from_value(self.act(action, source)["blamed"].take()).unwrap()
    }
}

/// Each difference as `PATH KIND`, sorted.
fn kinds(found: &Findings) -> Vec<String> {
    let mut all: Vec<_> =
        found.differences.iter().map(|it| format!("{} {}", it.path, json!(it.kind).as_str().unwrap())).collect();
    all.sort();
    all
}

fn blocks(byte: u8, count: u64) -> Vec<u8> {
    vec![byte; files::length(count * BLOCK)]
}
