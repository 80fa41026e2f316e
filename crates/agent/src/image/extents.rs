//! A stand-in until the port of `image` is merged.

use std::path::{Path, PathBuf};

use crate::system::calls;

pub struct MappedFile {
    pub path: PathBuf,
    pub size: u64,
    pub is_regular: bool,
    pub extents: Vec<calls::Extent>,
}

impl MappedFile {
    pub fn overlaps(&self, ranges: &[(u64, u64)]) -> bool {
        self.extents.iter().any(|it| ranges.iter().any(|&(start, end)| it.place < end && start < it.place + it.length))
    }
}

pub fn mapped_files(_root: &Path) -> impl Iterator<Item = MappedFile> {
    std::iter::empty()
}

pub fn mounted_root(_volume: &str) -> Option<PathBuf> {
    None
}
