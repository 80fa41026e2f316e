//! How the disk behaves. It reads its settings from a folder for each request, so they can change at any time.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::Duration;
use std::{io, mem, thread};

use parking_lot::Mutex;

use crate::cache::Cache;

const BLOCK: u64 = 4096;
/// A write to a full cache waits for a flush.
const CACHE_BYTES: u64 = 256 << 20;

pub struct Disk {
    pub file: File,
    folder: PathBuf,
    /// A flush holds it, so writes and other flushes wait.
    cache: Mutex<Cache>,
}

fn bad_sector() -> io::Error {
    io::Error::other("bad sector")
}

impl Disk {
    pub fn new(file: File, folder: PathBuf) -> Self {
        Self { file, folder, cache: Mutex::default() }
    }

    /// The kind and the position of each bad block in a range.
    fn faults(&self, offset: u64, length: usize) -> io::Result<Vec<(String, u64)>> {
        let names = fs::read_dir(self.folder.join("bad"))?.flatten().filter_map(|it| it.file_name().into_string().ok());
        let listed =
            names.filter_map(|it| it.split_once('.').and_then(|it| Some((it.0.to_owned(), it.1.parse().ok()?))));
        Ok(listed.filter(|(_, at)| offset < at + BLOCK && *at < offset + length as u64).collect())
    }

    pub fn read(&self, offset: u64, length: usize) -> io::Result<Vec<u8>> {
        if self.faults(offset, length)?.iter().any(|it| matches!(&*it.0, "unreadable" | "dead")) {
            return Err(bad_sector());
        }
        let mut data = vec![0; length];
        self.file.read_exact_at(&mut data, offset).map(|()| data)
    }

    pub fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        let faults = self.faults(offset, data.len())?;
        let fails = faults.iter().any(|it| it.0 != "unreadable");
        for (kind, at) in faults {
            let is_remapped = !fails && offset <= at && at + BLOCK <= offset + data.len() as u64;
            if is_remapped || kind == "unwritable-once" {
                _ = fs::remove_file(self.folder.join(format!("bad/{kind}.{at}")));
            }
        }
        if fails {
            return Err(bad_sector());
        }
        if self.cache.lock().bytes > CACHE_BYTES {
            self.flush();
        }
        self.cache.lock().write(&self.file, offset, data)
    }

    /// A flush of an empty cache is free.
    pub fn flush(&self) {
        let mut cache = self.cache.lock();
        let speed = fs::read_to_string(self.folder.join("speed")).unwrap_or_default();
        let speed: Vec<u64> = speed.split_whitespace().flat_map(str::parse).collect();
        if let ([flush_ms, megabytes_per_second], true) = (&speed[..], cache.bytes > 0) {
            thread::sleep(Duration::from_micros(flush_ms * 1000 + cache.bytes / megabytes_per_second));
        }
        *cache = Cache::default();
    }

    /// An even seed loses all of the cache, and an odd one half of it.
    pub fn lose_cache(&self, seed: u64) -> io::Result<()> {
        let (mut cache, mut random) = (self.cache.lock(), fastrand::Rng::with_seed(seed));
        mem::take(&mut *cache).lose(&self.file, || seed.is_multiple_of(2) || random.bool())
    }
}
