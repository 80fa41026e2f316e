//! Finds the places of a file on the device of btrfs. `FIEMAP` has only logical addresses there, and no length on the
//! device for compressed data.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;

use crate::layout::chunks::{CHUNK_ITEM, CHUNK_TREE, Chunks, number};
use crate::system::calls::{self, Extent};

/// The search takes this for the subvolume of its file.
const OWN_TREE: u64 = 0;
const EXTENT_DATA: u8 = 108;
const INLINE: u64 = 0;
const REGULAR: u64 = 1;

fn items(file: &File, tree: u64, (object, kind): (u64, u8)) -> io::Result<Vec<(u64, Vec<u8>)>> {
    let mut all = Vec::new();
    loop {
        let start = all.last().map_or(0, |(offset, _)| offset + 1);
        let next = calls::next_tree_items(file, tree, (object, kind, start))?;
        if next.is_empty() {
            return Ok(all);
        }
        all.extend(next);
    }
}

fn chunks(any_file: &File) -> io::Result<Chunks> {
    let mut chunks = Chunks::default();
    for (address, item) in items(any_file, CHUNK_TREE, CHUNK_ITEM)? {
        chunks.add(address, &item);
    }
    Ok(chunks)
}

/// Also returns whether the extents have all contents as they are. Inline and compressed data is not like that.
pub fn extents(file: &File, known: &mut Chunks) -> io::Result<(Vec<Extent>, bool)> {
    let (mut all, mut is_verbatim) = (Vec::new(), true);
    // Each item is a `struct btrfs_file_extent_item`.
    for (offset, item) in items(file, OWN_TREE, (file.metadata()?.ino(), EXTENT_DATA))? {
        let (is_compressed, kind) = (number(&item, 16, 1) != 0, number(&item, 20, 1));
        let [address, stored, skipped, used] = [21, 29, 37, 45].map(|at| number(&item, at, 8));
        is_verbatim &= !is_compressed && kind != INLINE;
        // A hole has the address 0.
        if kind != REGULAR || address == 0 {
            continue;
        }
        if known.place_of(address).is_none() {
            *known = chunks(file)?;
        }
        let place = known.place_of(address).ok_or(io::ErrorKind::NotFound)?;
        let mut extent = Extent::default();
        (extent.offset, extent.place, extent.length) =
            if is_compressed { (offset, place, stored) } else { (offset, place + skipped, used) };
        all.push(extent);
    }
    Ok((all, is_verbatim))
}
