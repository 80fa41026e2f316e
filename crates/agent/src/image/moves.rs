//! Copies the files of a service between its volume and its image. No copy changes the side that the service uses.
//!
//! Most is copied while the service runs, and the rest while it is stopped.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use lockstep::words;

use super::claim::lock_disk;
use super::copy::Copier;
use super::create::{Shape, adjust, create, user_files};
use super::header;
use super::jobs::{report, report_share};
use super::places::Places;
use super::session::{with_files, with_plain_volume, with_sharded_volume};
use crate::error::{Outcome, Result, fail};
use crate::layout::header::{Header, ImageState};
use crate::layout::{DISK, FOLDER, SHARDS};
use crate::system::files;
use crate::system::time::seconds;

/// The passes while the service runs end with one that is this short.
const SHORT_PASS: Duration = seconds(5);
const MOST_PASSES: usize = 3;

/// Into the image, or out of it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    In,
    Out,
}
words!(Direction: In "in", Out "out");

impl Direction {
    /// The name of the file beside the image that has the listing of the last pass.
    pub fn listing(self) -> &'static str {
        match self {
            Self::In => "listing-in",
            Self::Out => "listing-out",
        }
    }
}

/// Also passes the root of the plain volume. Its client must start before the image is attached.
fn with_both_sides(volume: &str, work: impl FnOnce(&Places, &Path, &Path) -> Result<()>) -> Result<()> {
    with_plain_volume(&Places::of_job(volume), |plain| with_files(volume, |places, inner| work(places, plain, inner)))
}

/// `equal_at` is `None` while the service runs. Otherwise, it is the version of the CIB that keeps it stopped.
pub fn move_files(volume: &str, direction: Direction, equal_at: Option<&str>) -> Result<()> {
    let is_last = equal_at.is_some();
    with_both_sides(volume, |places, plain, inner| {
        if is_last && *places != Places::of_job(volume) {
            fail!("the service still has the image mounted");
        }
        header::try_change(places, |header| begin_move(volume, header, direction, plain))?;
        let (source, target, opposite) = match direction {
            Direction::In => (plain, inner, Direction::Out),
            Direction::Out => (inner, plain, Direction::In),
        };
        files::remove(plain.join(FOLDER).join(opposite.listing()))?;
        let listing = plain.join(FOLDER).join(direction.listing());
        let copier = Copier { volume, source, target, listing, syncs_each_file: direction == Direction::Out };
        for _ in 0..if is_last { 1 } else { MOST_PASSES } {
            let began = Instant::now();
            copier.run_pass(is_last)?;
            if began.elapsed() < SHORT_PASS {
                break;
            }
        }
        let Some(version) = equal_at else { return Ok(()) };
        files::sync_file_system(inner)?;
        header::change(places, |header| (header.state, header.equal_at) = (ImageState::Spare, version.to_owned()))
    })
}

fn begin_move(volume: &str, header: &mut Header, direction: Direction, plain: &Path) -> Result<()> {
    if direction == Direction::In {
        if header.state != ImageState::Spare {
            fail!(Refused: "the image on volume {volume} has the newer files");
        }
    } else {
        if header.state != ImageState::Live && header.equal_at.is_empty() {
            fail!(Refused: "the image on volume {volume} does not have the files of the service");
        }
        if !header.has_copy
            && let Some(name) = user_files(plain)?.first()
        {
            fail!(Refused: "volume {volume} has {} beside its image", name.display());
        }
        header.state = ImageState::Live;
    }
    header.has_copy = true;
    header.equal_at.clear();
    Ok(())
}

/// Gives the image the other file system. The files wait on the volume meanwhile, and the service must be stopped.
///
/// Until they are back, the header does not let the service start. After an interruption, this formats the image again.
pub fn convert(volume: &str, shape: &Shape<'_>, version: &str) -> Result<()> {
    let places = Places::of_job(volume);
    let header = with_sharded_volume(&places, || header::read(&places))?;
    if header.state == ImageState::Live || !header.equal_at.is_empty() {
        if header.snapshots.is_some() == shape.snapshots.is_some() {
            return Ok(());
        }
        move_files(volume, Direction::Out, Some(version))?;
    } else if !header.has_copy {
        fail!(Refused: "the image on volume {volume} does not have the files of the service");
    }
    with_sharded_volume(&places, || mark_as_new(&places))?;
    create(volume, shape, ImageState::Spare)?;
    adjust(volume, shape)?;
    move_files(volume, Direction::In, Some(version))
}

/// Runs on the node of the service, which shows that the image has its files.
pub fn remove_plain_copy(volume: &str) -> Result<()> {
    with_both_sides(volume, |places, plain, _| {
        let header = header::read(places)?;
        if *places != Places::of_service(volume) || header.state != ImageState::Live || !header.has_copy {
            fail!(Refused: "the service does not use its image on this node");
        }
        report(volume, "removing the files")?;
        let listings = [Direction::In, Direction::Out].map(|it| plain.join(FOLDER).join(it.listing()));
        let copies = user_files(plain)?.into_iter().map(|name| plain.join(name));
        listings.into_iter().chain(copies).try_for_each(|path| files::remove_tree(&path))?;
        header::change(places, |header| header.has_copy = false)
    })
}

/// The header goes last, and says `new` meanwhile. So an interrupted removal leaves nothing that looks usable.
pub fn remove_image(volume: &str) -> Result<()> {
    let places = Places::of_job(volume);
    with_plain_volume(&places, |plain| {
        if files::status(&plain.join(DISK))?.is_some_and(|it| it.len() > 0) {
            with_sharded_volume(&places, || mark_as_new(&places))?;
        }
        let shards = files::names(plain.join(SHARDS))?;
        for (done, name) in (0..).zip(&shards) {
            report_share(volume, "removing the image", done, shards.len() as u64)?;
            let shard = files::child(&plain.join(SHARDS), name);
            fs::remove_file(&shard).at(shard)?;
        }
        [SHARDS, FOLDER].into_iter().try_for_each(|folder| files::remove_tree(&plain.join(folder)))
    })
}

fn mark_as_new(places: &Places) -> Result<()> {
    let _lock = lock_disk(places, seconds(5))?;
    header::try_change(places, |header| {
        if header.state == ImageState::Live {
            fail!(Refused: "the image on volume {} has the files of the service", places.volume);
        }
        (header.state, header.equal_at) = (ImageState::New, String::new());
        Ok(())
    })
}
