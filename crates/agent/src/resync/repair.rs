//! Repairs what this node's disk has failed to read or write.
//!
//! Most disks replace a bad sector when it is written. So a block is written again, with the data from the kernel's cache,
//! from the disk, or else from the other replica. A stale replica is used only if the block cannot have changed since it
//! was current, or if the user has accepted older data.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;

use lockstep::{Step, words};
use rustix::fs::{Advice, OFlags, fadvise};
use uuid::Uuid;

use super::contents::BLOCK;
use super::marks::Index;
use super::replica::Replica;
use super::sectors::{self, DiskFile, SECTOR};
use super::{gaps, refill, scans};
use crate::error::{Kind, NO_SUCH_PATH, Outcome, Result, fail};
use crate::layout::key_blocks::{self, KeyBlock};
use crate::layout::{DEAD_BLOCKS, GENERATION, KEPT_BLOCKS, require_id};
use crate::notes::{Defect, Note, Notes};
use crate::system::files::{self, PAGE};
use crate::system::processes::exit_on_termination;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OtherReplica {
    Current,
    Stale,
    /// It is stale, and may differ without a mark.
    Unclean,
    Off,
    /// Its state is unknown.
    Away,
}
words!(OtherReplica: Current "current", Stale "stale", Unclean "unclean", Off "off", Away "away");

/// The state of the protocol on which a repair relies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sides {
    pub other: OtherReplica,
    /// Whether this node's replica is stale.
    pub is_stale: bool,
    /// After the first step, the resync has marked each file in which the stale replica differs.
    pub step: Step,
}

pub fn repair(replicas: &[Replica], notes: &Notes, sides: Sides) -> Result<()> {
    exit_on_termination(1, sectors::finish_changes)?;
    let (defects, accepted) = (notes.defects(), notes.read(Note::Accepted));
    let accepted: Vec<Defect> = accepted.split(' ').take(1).flat_map(|it| it.split(',')).flat_map(str::parse).collect();
    let (due, mut undecided, mut failure) = (defects.taken(), Vec::new(), None);
    // Otherwise, the kernel would report the same error to the next sync, and so end the resync that follows.
    if due.iter().any(|it| it.has_lost_write()) {
        for replica in replicas {
            _ = replica.sync();
        }
    }
    // The healer writes to a stale replica without locks, so its unreadable blocks wait until it is current.
    let waits = |it: &Defect| sides.is_stale && matches!(it, Defect::Read(_) | Defect::Gaps | Defect::Damaged);
    for defect in due.into_iter().filter(|it| !waits(it)) {
        defects.begin_repair(defect)?;
        let accepts_older = accepted.contains(&defect);
        match replicas.iter().try_for_each(|replica| Repair { replica, sides, accepts_older }.run(defect)).attempt()? {
            Ok(()) => defects.end_repair(defect)?,
            Err(error) if error.kind == Kind::Undecided => undecided.push((defect.to_string(), error)),
            Err(error) => failure = failure.or(Some(error.to_string())),
        }
    }
    if !accepted.is_empty() {
        notes.remove(&[Note::Accepted])?;
    }
    notes.write(Note::Unrepaired, failure.unwrap_or_default())?;
    let names: Vec<&str> = undecided.iter().map(|it| &*it.0).collect();
    notes
        .write(Note::Undecided, undecided.first().map(|it| format!("{} {}", names.join(","), it.1)).unwrap_or_default())
}

#[derive(Clone, Copy)]
struct Repair<'a> {
    replica: &'a Replica,
    sides: Sides,
    /// Whether the user has accepted older data for this defect.
    accepts_older: bool,
}

impl<'a> Repair<'a> {
    fn run(self, defect: Defect) -> Result<()> {
        let replica = self.replica;
        match defect {
            Defect::Read(file) => self.rewrite(file, false),
            Defect::Write(file) => self.rewrite(file, true),
            // The inspection had to wait for the header.
            Defect::Header(file) => {
                self.rewrite(file, false).and_then(|()| gaps::inspect(&replica.root, &replica.notes, true))
            }
            Defect::Gaps => refill::fill(replica, self.sides.other),
            Defect::Damaged => self.restore_key_blocks(),
            Defect::Other => forget_cache(replica),
            Defect::Dead => release_dead_blocks(replica),
        }
    }

    fn of_file(self, id: Uuid, path: &std::path::Path) -> Result<FileRepair<'a>> {
        Ok(FileRepair { replica: self.replica, repair: self, id, disk: DiskFile::open(path)? })
    }

    fn rewrite(self, file: Uuid, rewrites_all: bool) -> Result<()> {
        let inode = self.replica.locate(file)?.filter(|it| it.status.is_file());
        inode.map_or(Ok(()), |it| self.of_file(file, &it.path)?.rewrite(rewrites_all))
    }

    fn restore_key_blocks(self) -> Result<()> {
        for block in key_blocks::of_brick(&self.replica.root).filter(KeyBlock::is_damaged) {
            self.of_file(require_id(&block.path)?, &block.path)?.restore(&block)?;
            self.replica.notes.set(Note::Disturbed)?;
        }
        Ok(())
    }
}

struct FileRepair<'a> {
    replica: &'a Replica,
    repair: Repair<'a>,
    id: Uuid,
    disk: DiskFile,
}

impl FileRepair<'_> {
    /// A write can also have failed in space that is only reserved, but not in a hole.
    fn rewrite(&self, rewrites_all: bool) -> Result<()> {
        let status = self.disk.cached.metadata()?;
        let is_sparse = status.blocks() * 512 < status.len();
        let (mut offset, mut result) = (0, Ok(()));
        loop {
            offset = if is_sparse { files::next_data(&self.disk.cached, offset) } else { offset };
            if offset >= status.len() {
                return result;
            }
            offset -= offset % BLOCK;
            if rewrites_all || self.disk.read_disk(offset, BLOCK).is_none() {
                result = self.mend(offset, rewrites_all).attempt()?.and(result);
            }
            offset += BLOCK;
        }
    }

    /// The length of each sector of a block, by its offset.
    fn sectors(&self, offset: u64) -> Result<BTreeMap<u64, u64>> {
        let end = self.disk.size()?.min(offset + BLOCK);
        Ok((offset..end).step_by(PAGE).map(|at| (at, SECTOR.min(end - at))).collect())
    }

    /// The service waits for the lock, so the other replica is read before. A write meanwhile mends its block.
    fn mend(&self, offset: u64, rewrites_all: bool) -> Result<()> {
        let mut bad =
            if self.disk.read_disk(offset, BLOCK).is_some() { BTreeMap::new() } else { self.sectors(offset)? };
        bad.retain(|at, length| self.disk.read_disk(*at, *length).is_none());
        let lost = bad.iter().filter(|(at, length)| self.disk.read(**at, **length).is_none());
        let spares = lost.map(|(at, _)| Ok((*at, self.fetch(*at)?))).collect::<Result<BTreeMap<_, _>>>()?;
        let _lock = self.replica.lock_data(self.id)?;
        self.disk.keep_status(|| {
            let mut sectors = Vec::new();
            for (at, length) in self.sectors(offset)?.into_iter().filter(|(at, _)| rewrites_all || bad.contains_key(at))
            {
                sectors::require_time()?;
                sectors.push(match (self.disk.read(at, length), spares.get(&at)) {
                    (Some(own), _) => (at, own),
                    (None, Some(spare)) => {
                        (at, self.prepare_spare(at).map(|()| spare[..files::length(length)].to_vec())?)
                    }
                    (None, None) => fail!("another sector has failed meanwhile"),
                });
            }
            let block: Vec<u8> = sectors.iter().flat_map(|it| &it.1).copied().collect();
            if rewrites_all && !block.is_empty() && self.disk.write(offset, &block) {
                return Ok(());
            }
            // A write empties the cache, so each sector gets its chance before the first failure counts.
            sectors.iter().map(|(at, data)| self.write(*at, data)).fold(Ok(()), Result::and)
        })
    }

    /// The block has wrong contents. The damage can also have shortened its file.
    fn restore(&self, block: &KeyBlock) -> Result<()> {
        let work = || {
            if !block.is_damaged() {
                return Ok(());
            }
            let copies = [self.disk.read(block.offset, SECTOR), header_of_service(&self.replica.notes)];
            if let Some(data) = copies.into_iter().flatten().find(|it| block.is_valid(it)) {
                return self.write(block.offset, &data);
            }
            let data = self.fetch(block.offset)?;
            if !block.is_valid(&data) {
                fail!("the {} of the image is damaged on the other replica too", block.name);
            }
            self.prepare_spare(block.offset)?;
            self.write(block.offset, &data)
        };
        let is_complete = self.disk.size()? >= block.offset + SECTOR;
        let _lock = self.replica.lock_data(self.id)?;
        if is_complete { self.disk.keep_status(work) } else { work() }
    }

    /// Fails unless the other replica's data may be used. A mark is about a whole file, and not about a block.
    fn is_spare_older(&self) -> Result<bool> {
        let Repair { replica, sides, accepts_older } = self.repair;
        if sides.other == OtherReplica::Current {
            return Ok(false);
        }
        let has_same_size = replica.peer.find_id(self.id)?.map(|it| it.size) == Some(self.disk.size()?);
        let is_marked = |index: Index| index.counters(replica, &replica.handle(self.id)).map(|it| it.data != 0);
        let may_have_changed = is_marked(Index::Dirty)? || is_marked(Index::Blamed)? || !has_same_size;
        if may_have_changed && !accepts_older {
            fail!(Undecided: "the other replica may have only an older version of {}", self.name());
        }
        if !may_have_changed && sides.step == Step::Start {
            fail!("the replicas have not been compared yet");
        }
        Ok(may_have_changed)
    }

    /// One whole sector of the other replica.
    fn fetch(&self, offset: u64) -> Result<Vec<u8>> {
        let (peer, sides) = (&self.replica.peer, self.repair.sides);
        if matches!(sides.other, OtherReplica::Off | OtherReplica::Away) {
            fail!("only the other replica can have the data of that sector");
        }
        if self.is_spare_older()? && DiskFile::open(&self.replica.root.join(GENERATION))?.read_disk(0, SECTOR).is_none()
        {
            fail!("it reads nothing");
        }
        // The service has deleted it there.
        if peer.find_id(self.id)?.is_none() && sides.is_stale {
            return Ok(vec![0; PAGE]);
        }
        let Ok(mut data) = peer.read_disk(self.id, offset, PAGE).attempt()? else {
            fail!("the other replica cannot read {} either", self.name());
        };
        data.resize(PAGE, 0);
        Ok(data)
    }

    /// Precedes the use of the other replica's data. If that is older, the bad sector is kept for a later rescue.
    fn prepare_spare(&self, offset: u64) -> Result<()> {
        if self.is_spare_older()? {
            self.replica.notes.record_loss(format_args!("the 4 KiB at byte {offset} of {}", self.name()))?;
            let name = format!("{}.{offset}.{:08x}", self.id, Uuid::new_v4().as_fields().0);
            self.disk.set_aside(offset, &self.replica.root.join(KEPT_BLOCKS).join(name))?;
        }
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<()> {
        sectors::require_time()?;
        if self.disk.write(offset, data) {
            return Ok(());
        }
        if self.disk.set_aside(offset, &self.replica.root.join(DEAD_BLOCKS).join(Uuid::new_v4().to_string()))? {
            self.replica.notes.defects().add(Defect::Dead)?;
            if self.disk.write(offset, data) {
                return Ok(());
            }
        }
        fail!("a sector takes no write")
    }

    fn name(&self) -> String {
        match self.replica.own.virtual_attribute(self.id, "glusterfs.gfidtopath") {
            Ok(path) => format!("'{}'", path[..path.len().min(200)].escape_ascii()),
            Err(_) => format!("the file with the id {}", self.id),
        }
    }
}

/// Only the node that has mounted the image changes its header, and that node keeps a copy beside the notes.
fn header_of_service(notes: &Notes) -> Option<Vec<u8>> {
    let run = notes.of_image();
    let (claim, header) = (fs::read_to_string(run.join("claim")).ok()?, fs::read_to_string(run.join("header")).ok()?);
    (!claim.is_empty() && header.contains(&claim) && header.len() == PAGE).then(|| header.into_bytes())
}

/// A lost write stays in the cache, where a comparison would find it. This also reads the status of each file.
fn forget_cache(replica: &Replica) -> Result<()> {
    scans::visit_all(replica, &mut |inode| {
        if inode.status.is_file()
            && let Some(file) = files::open(replica.handle(inode.id), OFlags::RDONLY).unless(NO_SUCH_PATH)?
        {
            fadvise(file, 0, None, Advice::DontNeed)?;
        }
        Ok(())
    })
}

fn release_dead_blocks(replica: &Replica) -> Result<()> {
    for entry in files::entries(replica.root.join(DEAD_BLOCKS))? {
        let path = entry?.path();
        if !DiskFile::open(&path)?.write(0, &[0; PAGE]) {
            fail!("it has dead sectors, which are no longer used");
        }
        files::remove(path)?;
    }
    Ok(())
}
