//! Reads and changes the header of an image through its client.

use std::fs;
use std::os::unix::fs::FileExt;

use rustix::fs::{OFlags, XattrFlags, fsetxattr};
use rustix::io::Errno;

use super::places::Places;
use super::{client, loop_device};
use crate::error::{Outcome, Result, fail};
use crate::layout::SHARD_BYTES;
use crate::layout::header::Header;
use crate::system::files::{self, PAGE};

/// Its first 8 of 32 bytes are the end of the last shard. The name and the format are those of GlusterFS's own shards.
const END_KEY: &str = "trusted.glusterfs.shard.file-size";

/// The bytes for which shards exist. A growth raises this first, then the file system, and then the size in the header.
pub fn allocated(places: &Places) -> Result<u64> {
    let end = files::attribute(&places.disk(), END_KEY)?.and_then(|it| it.first_chunk().copied());
    Ok(end.map_or(0, u64::from_be_bytes).saturating_sub(SHARD_BYTES))
}

/// The sync also covers the new shards, because a brick has one journal.
pub fn raise_allocated(places: &Places, size: u64) -> Result<()> {
    let value = [SHARD_BYTES + size.max(allocated(places)?), 0, 0, 0].map(u64::to_be_bytes).concat();
    let disk = files::open(places.disk(), OFlags::WRONLY)?;
    fsetxattr(&disk, END_KEY, &value, XattrFlags::empty()).at(places.disk())?;
    client::sync(&disk).at(places.disk())
}

pub fn read(places: &Places) -> Result<Header> {
    let (path, volume) = (places.disk(), &places.volume);
    let page = files::open(&path, OFlags::RDONLY).and_then(|disk| files::read_at(&disk, 0, PAGE).at(&path));
    let Some(page) = page.unless(&[Errno::NOENT])? else { fail!("volume {volume} has no image") };
    let Some(header) = Header::parse(&page) else {
        fail!(Unmountable: "the header of the image on volume {volume} is damaged, or is from a newer bricklayer");
    };
    Ok(header)
}

pub fn write(places: &Places, mut header: Header) -> Result<()> {
    header.serial += 1;
    let (page, copy) = (header.encode()?, places.header_copy());
    files::remove(&copy)?;
    let disk = files::open(places.disk(), OFlags::WRONLY)?;
    disk.write_all_at(&page, 0).at(places.disk())?;
    // There, the bricks sync each write, and a sync would visit each shard that was ever written.
    if !loop_device::writes_through(places)? {
        client::sync(&disk).at(places.disk())?;
    }
    drop(disk);
    // The lockstep daemon repairs a damaged header from this copy.
    _ = fs::write(copy, page);
    Ok(())
}

/// Only for the node that has the image. There, a job can run beside the resource agent.
///
/// If `edit` fails, the header stays as it is.
pub fn try_change<T>(places: &Places, edit: impl FnOnce(&mut Header) -> Result<T>) -> Result<T> {
    let _lock = files::lock(&places.run.join("header.lock"))?;
    let mut header = read(places)?;
    let result = edit(&mut header)?;
    write(places, header)?;
    Ok(result)
}

pub fn change(places: &Places, edit: impl FnOnce(&mut Header)) -> Result<()> {
    try_change(places, |header| {
        edit(header);
        Ok(())
    })
}
