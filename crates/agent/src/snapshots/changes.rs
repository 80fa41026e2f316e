//! Measures how much of a snapshot a later one has overwritten or deleted.
//!
//! `btrfs send` lists what turns the later snapshot back into the earlier one. See `send.h` in Linux.

use std::io::{self, BufRead, BufReader, Read};
use std::process::Stdio;

use rustix::fs::OFlags;

use super::store::{Replaced, Snapshot, Store};
use crate::error::{Outcome, Result, fail};
use crate::system::commands::{command, memory_file, text_of};
use crate::system::files;

const STREAM_HEADER_BYTES: usize = 17;
const UPDATE_EXTENT: u16 = 22;
const SIZE: u16 = 4;
const PATH: u16 = 15;

pub fn measure(store: &Store<'_>, earlier: &Snapshot, later: &Snapshot) -> Result<Replaced> {
    let (paths, errors) = ([later, earlier].map(|it| store.path(it)), memory_file("")?);
    let locks = [files::open(&paths[0], OFlags::RDONLY)?, files::open(&paths[1], OFlags::RDONLY)?];
    locks.iter().try_for_each(std::fs::File::lock_shared)?;
    let mut send = command!("btrfs", "--quiet", "send", "--no-data", "-p", &paths[0], &paths[1]);
    let mut send = send.stdout(Stdio::piped()).stderr(errors.try_clone()?).spawn().at("btrfs")?;
    let counted = send.stdout.take().map(|stream| count(BufReader::new(stream))).transpose();
    if !send.wait()?.success() {
        fail!("snapshot {} cannot be compared: {}", earlier.name, text_of(&errors)?.trim());
    }
    Ok(Replaced { by: later.id, ..counted?.unwrap_or_default() })
}

/// The extents of one file follow each other.
fn count(mut stream: impl BufRead) -> io::Result<Replaced> {
    let (mut total, mut last_path) = (Replaced::default(), Vec::new());
    stream.read_exact(&mut [0; STREAM_HEADER_BYTES])?;
    while !stream.fill_buf()?.is_empty() {
        let (mut header, mut body) = ([0; 10], Vec::new());
        stream.read_exact(&mut header)?;
        let [a, b, c, d, low, high, ..] = header;
        stream.by_ref().take(u32::from_le_bytes([a, b, c, d]).into()).read_to_end(&mut body)?;
        if u16::from_le_bytes([low, high]) != UPDATE_EXTENT {
            continue;
        }
        total.bytes += attribute(&body, SIZE).and_then(|it| it.try_into().ok()).map_or(0, u64::from_le_bytes);
        if let Some(path) = attribute(&body, PATH).filter(|it| *it != last_path) {
            total.files += 1;
            last_path = path.to_vec();
        }
    }
    Ok(total)
}

fn attribute(mut body: &[u8], wanted: u16) -> Option<&[u8]> {
    loop {
        let (&[a, b, c, d], rest) = body.split_first_chunk()?;
        let (value, rest) = rest.split_at_checked(u16::from_le_bytes([c, d]).into())?;
        if u16::from_le_bytes([a, b]) == wanted {
            return Some(value);
        }
        body = rest;
    }
}
