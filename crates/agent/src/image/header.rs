//! Reads and changes the header of an image through its client.

use std::fs;
use std::os::unix::fs::FileExt;

use rustix::fs::OFlags;
use rustix::io::Errno;

use super::client::sync_first_shard;
use super::places::Places;
use crate::error::{Outcome, Result, fail};
use crate::layout::header::Header;
use crate::system::files::{self, PAGE};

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
    let (page, copy) = (header.encode()?, places.run.join("header"));
    files::remove(&copy)?;
    let disk = files::open(places.disk(), OFlags::WRONLY)?;
    disk.write_all_at(&page, 0).at(places.disk())?;
    sync_first_shard(places, &disk)?;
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
