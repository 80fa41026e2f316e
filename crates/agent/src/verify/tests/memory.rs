//! A replica in memory, with holes and bad sectors.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};

use brick::{Attributes, Counters, Name, ROOT, Seek};
use rustix::fs::FileType;
use rustix::io::Errno;
use rustix::process::{getegid, geteuid};
use uuid::Uuid;

use crate::error::{Kind, Result};
use crate::system::files::{PAGE, length};
use crate::verify::names::Names;
use crate::verify::replica::{Entry, Found, Held, Listing, Replica};

pub struct Inode {
    pub entry: Entry,
    pub data: Vec<u8>,
    written: Vec<Range<u64>>,
    children: BTreeMap<Vec<u8>, Uuid>,
    pub marks: BTreeMap<String, Counters>,
    /// A read ends before such an offset, and fails at it.
    pub bad_sectors: Vec<u64>,
}

impl Inode {
    fn new(id: Uuid, kind: FileType) -> Self {
        let (target, device, attributes, size, modified, changed, is_marked) = Default::default();
        let (owner, mode) = ((geteuid().as_raw(), getegid().as_raw()), 0o755);
        let entry =
            Entry { kind, id, target, device, owner, mode, attributes, size, links: 1, modified, changed, is_marked };
        let (data, written, children, marks, bad_sectors) = Default::default();
        Self { entry, data, written, children, marks, bad_sectors }
    }

    pub fn touch(&mut self) {
        self.entry.changed.0 += 1;
    }

    pub fn write_at(&mut self, offset: u64, data: &[u8]) {
        let (start, end) = (length(offset), length(offset) + data.len());
        self.data.resize(self.data.len().max(end), 0);
        self.data[start..end].copy_from_slice(data);
        self.written.push(offset..end as u64);
        self.touch();
    }

    pub fn replace(&mut self, data: &[u8]) {
        (self.data, self.written) = Default::default();
        self.write_at(0, data);
    }

    fn read(&self, offset: u64, most: usize) -> Option<&[u8]> {
        let end = self.bad_sectors.iter().filter(|it| **it > offset).fold(offset + most as u64, |end, it| end.min(*it));
        let clamp = |it| length(it).min(self.data.len());
        (!self.bad_sectors.contains(&offset)).then(|| &self.data[clamp(offset)..clamp(end)])
    }

    /// The kernel reads whole pages.
    fn padded_contents(&self) -> Option<Vec<u8>> {
        let mut data = self.data.clone();
        if let Some(bad) = self.bad_sectors.iter().min() {
            data[Some(length(*bad) / PAGE * PAGE).filter(|it| *it > 0)?..].fill(0);
        }
        Some(data)
    }
}

pub struct Disk {
    inodes: HashMap<Uuid, Inode>,
    pub read_error: Errno,
    pub failed_reads: Vec<u64>,
    pub sent_bytes: usize,
    pub can_seek: bool,
    /// The last change of a client that has the lock.
    pub before_lock: Option<Box<dyn FnOnce() + Send>>,
    pub has_noted_damage: bool,
}

impl Disk {
    fn id(&self, path: &Names) -> Option<Uuid> {
        path.0.iter().try_fold(ROOT, |id, name| self.inodes[&id].children.get(name).copied())
    }

    fn inode(&mut self, id: Uuid) -> Result<&mut Inode> {
        Ok(self.inodes.get_mut(&id).ok_or(Errno::STALE)?)
    }

    pub fn has(&self, path: &str) -> bool {
        self.id(&Names::parse(path)).is_some()
    }

    pub fn file(&mut self, path: &str) -> &mut Inode {
        self.inode(self.id(&Names::parse(path)).unwrap()).unwrap()
    }

    fn insert(&mut self, path: &str, id: Uuid) {
        let mut path = Names::parse(path);
        let (name, parent) = (path.0.pop().unwrap(), path.to_string());
        if !self.has(&parent) {
            self.create(&parent, FileType::Directory);
        }
        self.file(&parent).children.insert(name, id);
    }

    /// The same path gets the same id on each replica.
    pub fn create(&mut self, path: &str, kind: FileType) -> &mut Inode {
        let id = Uuid::new_v5(&ROOT, Names::parse(path).to_string().as_bytes());
        self.inodes.insert(id, Inode::new(id, kind));
        self.insert(path, id);
        self.file(path)
    }

    pub fn add(&mut self, path: &str, data: &[u8]) {
        self.create(path, FileType::RegularFile).replace(data);
    }

    pub fn remove(&mut self, path: &str) -> Uuid {
        let path = Names::parse(path);
        self.file(&path.parent().to_string()).children.remove(path.0.last().unwrap()).unwrap()
    }

    pub fn rename(&mut self, old: &str, new: &str) {
        let id = self.remove(old);
        self.insert(new, id);
    }

    pub fn link(&mut self, old: &str, new: &str) {
        self.file(old).entry.links += 1;
        let id = self.file(old).entry.id;
        self.insert(new, id);
    }

    pub fn change_id(&mut self, path: &str) {
        let (old, id) = (self.remove(path), Uuid::new_v4());
        let mut inode = self.inodes.remove(&old).unwrap();
        inode.entry.id = id;
        self.inodes.insert(id, inode);
        self.insert(path, id);
    }

    /// Clears the marks, and returns each as `PATH KEY`.
    pub fn take_marks(&mut self, path: &Names) -> BTreeSet<String> {
        let inode = self.file(&path.to_string());
        let mut marks: BTreeSet<_> = std::mem::take(&mut inode.marks).keys().map(|it| format!("{path} {it}")).collect();
        for name in inode.children.clone().into_keys() {
            marks.extend(self.take_marks(&path.child(name)));
        }
        marks
    }
}

#[derive(Clone)]
pub struct Memory(Arc<Mutex<Disk>>);

impl Memory {
    pub fn new() -> Self {
        let inodes = [(ROOT, Inode::new(ROOT, FileType::Directory))].into();
        let disk = Disk {
            inodes,
            read_error: Errno::IO,
            failed_reads: Vec::new(),
            sent_bytes: 0,
            can_seek: true,
            before_lock: None,
            has_noted_damage: false,
        };
        Self(Arc::new(Mutex::new(disk)))
    }

    pub fn disk(&self) -> MutexGuard<'_, Disk> {
        self.0.lock().unwrap()
    }
}

impl Replica for Memory {
    fn duplicate(&self) -> Box<dyn Replica> {
        Box::new(self.clone())
    }

    fn find(&self, name: &Name, _: &str, most_bytes: u64) -> Result<Option<Found>> {
        let mut disk = self.disk();
        let id = if name.text.is_empty() { Some(&ROOT) } else { disk.inode(name.directory)?.children.get(&name.text) };
        let Some(&id) = id else { return Ok(None) };
        let inode = disk.inode(id)?;
        let entry = Entry { size: inode.data.len() as u64, target: Vec::new(), ..inode.entry.clone() };
        let encode = |it: &Counters| [it.data, it.metadata, it.names].map(i32::to_be_bytes).concat();
        let marks: Attributes = inode.marks.iter().map(|(key, it)| (key.clone().into(), encode(it))).collect();
        let contents = (most_bytes >= entry.size.max(1)).then(|| inode.padded_contents()).flatten();
        Ok(Some(Found { entry, marks, contents }))
    }

    fn names(&self, directory: Uuid) -> Result<Listing<'_>> {
        Ok(Box::new(self.disk().inode(directory)?.children.clone().into_keys().map(Ok)))
    }

    fn read(&self, file: Uuid, offset: u64, length: usize) -> Result<Vec<u8>> {
        let mut disk = self.disk();
        let Some(data) = disk.inode(file)?.read(offset, length).map(<[u8]>::to_vec) else {
            disk.failed_reads.push(offset);
            let is_lost = disk.read_error == Errno::NOTCONN;
            return Err(if is_lost { Kind::Link.because("lost the connection") } else { disk.read_error.into() });
        };
        disk.sent_bytes += data.len();
        Ok(data)
    }

    fn has_data(&self, file: Uuid, offset: u64, data: &[u8]) -> Result<bool> {
        Ok(self.disk().inode(file)?.read(offset, data.len()).ok_or(Errno::IO)? == data)
    }

    fn read_disk(&self, file: Uuid, offset: u64, length: usize) -> Result<Vec<u8>> {
        self.read(file, offset, length)
    }

    fn lock_data(&self, _: Uuid, _: &str) -> Result<Box<dyn Held + '_>> {
        let change = self.disk().before_lock.take();
        Ok(Box::new(change.map(|it| it())))
    }

    fn write(&self, file: Uuid, offset: u64, data: &[u8]) -> Result<()> {
        self.disk().inode(file).map(|it| it.write_at(offset, data))
    }

    fn sync(&self, _: Uuid) -> Result<()> {
        Ok(())
    }

    fn note_damage(&self) -> Result<()> {
        self.disk().has_noted_damage = true;
        Ok(())
    }

    fn seek(&self, file: Uuid, offset: u64, what: Seek) -> Result<u64> {
        let mut disk = self.disk();
        if !disk.can_seek {
            return Err(Errno::INVAL.into());
        }
        let next = disk.inode(file)?.written.iter().filter(|it| it.end > offset).min_by_key(|it| it.start);
        Ok(next.map(|it| if what == Seek::Data { it.start.max(offset) } else { it.end }).ok_or(Errno::NXIO)?)
    }

    fn read_link(&self, file: Uuid) -> Result<Vec<u8>> {
        Ok(self.disk().inode(file)?.entry.target.clone())
    }

    fn unlink(&self, name: &Name) -> Result<()> {
        Ok(self.disk().inode(name.directory)?.children.remove(&name.text).map(drop).ok_or(Errno::NOENT)?)
    }

    fn blame(&self, file: Uuid, marks: &[(&str, Counters)]) -> Result<()> {
        for (key, more) in marks {
            let mut disk = self.disk();
            let mark = disk.inode(file)?.marks.entry((*key).to_owned()).or_default();
            *mark = Counters {
                data: mark.data + more.data,
                metadata: mark.metadata + more.metadata,
                names: mark.names + more.names,
            };
        }
        Ok(())
    }

    fn has_marks(&self) -> Result<bool> {
        Ok(false)
    }
}
