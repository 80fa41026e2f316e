//! The write cache of the disk. A write goes to the file at once, and the cache keeps what a power cut would bring back.

use std::borrow::Cow;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

/// A disk writes this much completely or not at all.
const SECTOR: usize = 4096;
/// Most writes go to new places, and so need no memory.
static ZEROS: [u8; SECTOR] = [0; SECTOR];

#[derive(Default)]
pub struct Cache {
    /// The place and the earlier contents of each sector that was written since the last flush.
    undo: Vec<(u64, Cow<'static, [u8]>)>,
    pub bytes: u64,
}

impl Cache {
    pub fn write(&mut self, disk: &File, offset: u64, data: &[u8]) -> io::Result<()> {
        let mut old = vec![0; data.len()];
        disk.read_exact_at(&mut old, offset)?;
        for (start, sector) in (offset..).step_by(SECTOR).zip(old.chunks(SECTOR)) {
            let zeros = &ZEROS[..sector.len()];
            self.undo.push((start, if sector == zeros { zeros.into() } else { sector.to_vec().into() }));
        }
        self.bytes += data.len() as u64;
        disk.write_all_at(data, offset)
    }

    /// Undoes each sector of each write for which `is_lost` holds. So a later write can survive an earlier one.
    pub fn lose(self, disk: &File, mut is_lost: impl FnMut() -> bool) -> io::Result<()> {
        self.undo.iter().rev().filter(|_| is_lost()).try_for_each(|(start, sector)| disk.write_all_at(sector, *start))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_leaves_each_sector_with_one_of_its_versions_since_the_last_flush() {
        for (losses, expected) in [([true; 3], [1, 1]), ([false; 3], [3, 2]), ([true, true, false], [2, 1])] {
            let (disk, mut cache) = (tempfile::tempfile().unwrap(), Cache::default());
            disk.write_all_at(&[1; 2 * SECTOR], 0).unwrap();
            cache.write(&disk, 0, &[2; 2 * SECTOR]).unwrap();
            cache.write(&disk, 0, &[3; SECTOR]).unwrap();
            let (mut losses, mut found) = (losses.into_iter(), [0; 2 * SECTOR]);
            cache.lose(&disk, || losses.next().unwrap()).unwrap();
            disk.read_exact_at(&mut found, 0).unwrap();
            assert_eq!([found[0], found[SECTOR]], expected);
        }
    }
}
