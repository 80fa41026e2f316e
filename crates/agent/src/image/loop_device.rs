//! The loop device of an image.

use std::fs::{self, File};
use std::io::{Seek, SeekFrom};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::{CWD, FileType, Mode, OFlags, makedev, minor, mknodat};
use rustix::io::Errno;

use super::btrfs;
use super::places::Places;
use super::server::FILE_PREFIX;
use crate::error::{Outcome, Result, fail};
use crate::system::time::{seconds, within};
use crate::system::{calls, files};

const CONTROL: &str = "/dev/loop-control";
const LOOP_MAJOR: u32 = 7;
const BLOCK_BYTES: u32 = 4096;
/// More unwritten data would lengthen each sync and each move of the service.
const MOST_DIRTY_BYTES: usize = 256 << 20;
const WRITE_CACHE: &str = "queue/write_cache";
const WRITE_THROUGH: &str = "write through";

fn read(path: impl AsRef<Path>) -> Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(&path).at(path)?).trim().to_owned())
}

/// Returns a descriptor of a new device. A free one could have the settings of an earlier user.
pub fn attach(places: &Places, disk: &File, detaches_itself: bool) -> Result<File> {
    let path = &places.device;
    path.parent().map_or(Ok(()), files::make_folder)?;
    loop {
        let number = calls::add_loop(&files::open(CONTROL, OFlags::RDONLY)?).at(CONTROL)?;
        let numbers = read(format!("/sys/block/loop{number}/dev"))?;
        let Some((Ok(major), Ok(minor))) = numbers.split_once(':').map(|it| (it.0.parse(), it.1.parse())) else {
            fail!("loop{number} has no device number");
        };
        files::remove(path)?;
        mknodat(CWD, path, FileType::BlockDevice, Mode::RUSR | Mode::WUSR, makedev(major, minor)).at(path)?;
        let device = files::open(path, OFlags::RDWR)?;
        // The programs of btrfs take a device for mounted if another mounted one has the same label, even an empty one.
        let label = format!("{FILE_PREFIX}-loop{number}");
        let Err(error) = calls::attach_loop(&device, disk, &label, BLOCK_BYTES, detaches_itself).at(path) else {
            return Ok(device);
        };
        drop(device);
        files::remove(path)?;
        // Another program has taken the new device.
        if !error.is(&[Errno::BUSY]) {
            return Err(error);
        }
    }
}

fn folder_of(places: &Places) -> Result<PathBuf> {
    let number = minor(fs::metadata(&places.device).at(&places.device)?.rdev());
    Ok(fs::canonicalize(format!("/sys/dev/block/{LOOP_MAJOR}:{number}"))?)
}

/// The folder of the device in /sys, if the image is attached.
fn settings_of(places: &Places) -> Result<Option<PathBuf>> {
    let find = || -> Result<_> {
        let folder = folder_of(places)?;
        Ok(read(folder.join("loop/backing_file"))?.contains(FILE_PREFIX).then_some(folder))
    };
    Ok(find().unless(&[Errno::NOENT])?.flatten())
}

pub fn is_attached(places: &Places) -> Result<bool> {
    Ok(settings_of(places)?.is_some())
}

/// The file system must be mounted.
pub fn tune(places: &Places) -> Result<()> {
    let Some(folder) = settings_of(places)? else { fail!("the image on volume {} is not attached", places.volume) };
    let cache = btrfs::cache_settings(&folder)?.unwrap_or_else(|| folder.join("bdi"));
    let set = |name: &str, value: &str| files::write(cache.join(name), value);
    set("read_ahead_kb", "4096")?;
    let threshold = |line: &str| line.strip_prefix("nr_dirty_threshold ")?.parse::<usize>().ok();
    let Some(pages) = read("/proc/vmstat")?.lines().find_map(threshold) else {
        fail!("/proc/vmstat lacks nr_dirty_threshold");
    };
    let percent = 100 * MOST_DIRTY_BYTES / (pages * rustix::param::page_size()).max(1);
    // While the image stalls, the rest of the node must still be able to write.
    set("max_ratio", &percent.clamp(1, 50).to_string())?;
    if cache.join("strict_limit").exists() {
        set("strict_limit", "1")?;
    }
    Ok(())
}

/// Whether release 0.3 has attached the image, directly to the client. The file system then begins at an offset.
pub fn lacks_server(places: &Places) -> Result<bool> {
    settings_of(places)?.map_or(Ok(false), |folder| Ok(read(folder.join("loop/offset"))? != "0"))
}

/// Such a device sends no flushes in lockstep.
pub fn writes_through(places: &Places) -> Result<bool> {
    settings_of(places)?.map_or(Ok(false), |folder| Ok(read(folder.join(WRITE_CACHE))? == WRITE_THROUGH))
}

/// The file gets its new size in the background.
pub fn await_size(places: &Places, size: u64) -> Result<()> {
    let mut device = files::open(&places.device, OFlags::RDONLY)?;
    let has_size =
        || calls::resize_loop(&device).and_then(|()| device.seek(SeekFrom::End(0))).is_ok_and(|it| it >= size);
    if !within(seconds(60), has_size) {
        fail!("the device of the image on volume {} does not grow", places.volume);
    }
    Ok(())
}

/// Whether its file system is still mounted, also in another namespace.
pub fn is_in_use(places: &Places) -> bool {
    files::open(&places.device, OFlags::RDONLY | OFlags::EXCL).is_err_and(|it| it.is(&[Errno::BUSY]))
}

/// A device that is still in use detaches itself later. Its next user must get flushes.
pub fn detach(places: &Places) -> Result<()> {
    if let Some(folder) = settings_of(places)? {
        files::write(folder.join(WRITE_CACHE), "write back")?;
        calls::detach_loop(&files::open(&places.device, OFlags::RDONLY)?).at(&places.device)?;
        return remove(places);
    }
    files::remove(&places.device).map(drop)
}

/// For a device that is detaching itself. The kernel refuses this while a device is in use.
pub fn remove(places: &Places) -> Result<()> {
    let remove = || -> Result<()> {
        let folder = folder_of(places)?;
        within(seconds(2), || matches!(is_attached(places), Ok(false)));
        let number = folder.file_name().and_then(|it| it.to_str()?.strip_prefix("loop")?.parse().ok());
        Ok(calls::remove_loop(&files::open(CONTROL, OFlags::RDONLY)?, number.ok_or(Errno::NODEV)?)?)
    };
    _ = remove();
    files::remove(&places.device).map(drop)
}
