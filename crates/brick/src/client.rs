//! The requests about one file.

use std::cell::RefCell;
use std::ops::Range;

use md5::Md5;
use rustix::fs::{FileType, OFlags, makedev};
use rustix::io::Errno;
use sha2::{Digest, Sha256};
use uuid::Uuid;

use crate::file::STATUS_BYTES;
use crate::rpc::{Connection, FILES, Reply};
use crate::volfile::Translator;
use crate::xdr::{Decoder, Encoder, Value, encode};
use crate::{Attributes, Counters, Error, Fields, File, GONE, Name, ROOT, Result, unless};

/// With this descriptor, the brick opens the file by itself.
const ANONYMOUS: u64 = (-2_i64).cast_unsigned();
/// In a lookup, this key asks for the contents of a file of at most the given size.
const CONTENTS: &[u8] = b"glusterfs.content";

#[derive(Clone, Copy)]
pub(crate) enum Op {
    Readlink = 2,
    Mknod = 3,
    Mkdir = 4,
    Unlink = 5,
    Rmdir = 6,
    Symlink = 7,
    Rename = 8,
    Link = 9,
    Truncate = 10,
    Read = 12,
    Write = 13,
    Statfs = 14,
    Fsync = 16,
    Setxattr = 17,
    Getxattr = 18,
    Removexattr = 19,
    Opendir = 20,
    Lookup = 27,
    Readdir = 28,
    Inodelk = 29,
    Entrylk = 31,
    Xattrop = 33,
    Rchecksum = 37,
    Setattr = 38,
    Readdirp = 40,
    Releasedir = 42,
    Fallocate = 44,
    Zerofill = 46,
    Seek = 48,
}

/// The status, the requested attributes and the contents of a file.
pub type Lookup = (File, Attributes, Option<Vec<u8>>);

/// What to look for in a sparse file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seek {
    Data = 0,
    Hole = 1,
}

/// What is in use on the file system of a brick.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    pub inodes: u64,
    pub bytes: u64,
}

/// It connects at its first request, and never again: its locks end with the connection. A clone has its own.
pub struct Brick {
    client: Translator,
    pub(crate) connection: RefCell<Option<Connection>>,
}

impl Clone for Brick {
    fn clone(&self) -> Self {
        Self::new(self.client.clone())
    }
}

impl Brick {
    #[must_use]
    pub fn new(client: Translator) -> Self {
        Self { client, connection: RefCell::new(None) }
    }

    /// The `protocol/client` of the volfile.
    pub fn client(&self) -> &Translator {
        &self.client
    }

    /// The attribute in which the other replicas count what this one has missed.
    pub fn blame_key(&self) -> String {
        format!("trusted.afr.{}", self.client.name)
    }

    fn send(
        &self,
        op: Op,
        file: Uuid,
        arguments: &Encoder,
        extra: &[(&[u8], Value<'_>)],
        data: &[u8],
    ) -> Result<Reply> {
        let mut connection = self.connection.borrow_mut();
        if let Some(connection) = &mut *connection {
            return connection.call(
                FILES,
                op as u32,
                &[file.as_bytes(), &arguments.0, &encode().dictionary(extra).0, data],
            );
        }
        *connection = Some(Connection::log_in(&self.client)?);
        drop(connection);
        // A brick that has just started resolves nothing before this.
        self.find_id(ROOT)?;
        self.send(op, file, arguments, extra, data)
    }

    /// Returns what follows the dictionary with which most replies begin.
    pub(crate) fn call(&self, op: Op, file: Uuid, arguments: &Encoder) -> Result<Decoder> {
        let (_, mut reply) = self.send(op, file, arguments, &[], &[])?;
        reply.dictionary()?;
        Ok(reply)
    }

    pub(crate) fn change(&self, op: Op, file: Uuid, arguments: &Encoder) -> Result<()> {
        self.call(op, file, arguments).map(drop)
    }

    fn create(&self, op: Op, name: &Name, id: Uuid, arguments: &Encoder) -> Result<()> {
        self.send(op, name.directory, arguments, &[(b"gfid-req", Value::Id(id))], &[]).map(drop)
    }

    /// For a directory that is being renamed, this can cost its handle.
    pub fn find_id(&self, file: Uuid) -> Result<Option<File>> {
        let reply = unless(GONE, self.call(Op::Lookup, file, &encode().id(Uuid::nil()).u32(0).opaque(b"")))?;
        reply.map(|mut it| File::decode(&mut it)).transpose()
    }

    /// Also completes a name that a crash has left without an id or a handle. `ESTALE` is about its directory.
    ///
    /// If a client may be creating the name, this needs a lock on it. The brick would take the new file for such a
    /// leftover (`posix_gfid_heal`). The client's request would then fail on this brick, or the file would get another id.
    pub fn find(&self, name: &Name) -> Result<Option<File>> {
        Ok(self.look_up(name, &[], 0)?.map(|(file, ..)| file))
    }

    /// Like [`Self::find`], with the attributes that match the `patterns`, and with the contents if the file has at most
    /// `most_bytes`. Zeros stand in for what follows a bad sector. The root directory is the empty name in itself.
    pub fn look_up(&self, name: &Name, patterns: &[&[u8]], most_bytes: u64) -> Result<Option<Lookup>> {
        let (file, directory) = if name.text.is_empty() { (ROOT, Uuid::nil()) } else { (Uuid::nil(), name.directory) };
        let mut extra: Vec<_> = patterns.iter().map(|&it| (it, Value::Number(0))).collect();
        extra.extend(file.is_nil().then(|| (&b"gfid-req"[..], Value::Id(Uuid::new_v4()))));
        extra.extend((most_bytes > 0).then_some((CONTENTS, Value::Number(most_bytes))));
        let reply = self.send(Op::Lookup, file, &encode().id(directory).u32(0).opaque(&name.text), &extra, &[]);
        let Some((_, mut reply)) = unless(&[Errno::NOENT], reply)? else { return Ok(None) };
        let mut attributes = reply.dictionary()?;
        let contents = attributes.remove(CONTENTS);
        Ok(Some((File::decode(&mut reply)?, attributes, contents)))
    }

    pub fn get_id(&self, file: Uuid) -> Result<File> {
        self.find_id(file)?.ok_or(Error::Refused(Errno::NOENT))
    }

    pub fn get(&self, name: &Name) -> Result<File> {
        self.find(name)?.ok_or(Error::Refused(Errno::NOENT))
    }

    /// An attribute that the brick computes.
    pub fn virtual_attribute(&self, file: Uuid, key: &str) -> Result<Vec<u8>> {
        let mut values = self.call(Op::Getxattr, file, &encode().u32(1).opaque(key.as_bytes()))?.dictionary()?;
        values.remove(key.as_bytes()).ok_or(Error::Refused(Errno::NODATA))
    }

    /// The names from the root to this directory.
    pub fn path_of(&self, directory: Uuid) -> Result<Vec<Name>> {
        let path = self.virtual_attribute(directory, "glusterfs.ancestry.path")?;
        let mut names: Vec<Name> = Vec::new();
        for text in path.split(|it| b"/\0".contains(it)).filter(|it| !it.is_empty()) {
            let parent = names.last().map(|it| self.get(it)).transpose()?;
            names.push(Name::new(parent.map_or(ROOT, |it| it.id), text));
        }
        Ok(names)
    }

    pub fn usage(&self) -> Result<Usage> {
        let mut reply = self.call(Op::Statfs, ROOT, &encode())?;
        let (block, blocks, free_blocks) = (reply.skip(8)?.u64()?, reply.u64()?, reply.u64()?);
        let inodes = reply.skip(8)?.u64()?.saturating_sub(reply.u64()?);
        Ok(Usage { inodes, bytes: blocks.saturating_sub(free_blocks) * block })
    }

    pub fn make_directory(&self, name: &Name, id: Uuid) -> Result<()> {
        self.create(Op::Mkdir, name, id, &encode().u32(0o755).u32(0).opaque(&name.text))
    }

    pub fn make_file(&self, name: &Name, id: Uuid) -> Result<()> {
        let mode = FileType::RegularFile.as_raw_mode() | 0o600;
        self.create(Op::Mknod, name, id, &encode().u64(0).u32(mode).u32(0).opaque(&name.text))
    }

    pub fn make_symlink(&self, name: &Name, id: Uuid, target: &[u8]) -> Result<()> {
        self.create(Op::Symlink, name, id, &encode().opaque(&name.text).u32(0).opaque(target))
    }

    pub fn make_node(&self, name: &Name, like: &File) -> Result<()> {
        let device = makedev(like.device.0, like.device.1);
        self.create(Op::Mknod, name, like.id, &encode().u64(device).u32(like.mode).u32(0).opaque(&name.text))
    }

    pub fn read_link(&self, file: Uuid) -> Result<Vec<u8>> {
        Ok(self.call(Op::Readlink, file, &encode().u32(4096))?.skip(STATUS_BYTES)?.opaque()?.to_vec())
    }

    pub fn link(&self, file: Uuid, name: &Name) -> Result<()> {
        self.change(Op::Link, file, &encode().id(name.directory).opaque(&name.text))
    }

    pub fn rename(&self, old: &Name, new: &Name) -> Result<()> {
        self.change(Op::Rename, old.directory, &encode().id(new.directory).opaque(&old.text).opaque(&new.text))
    }

    pub fn unlink(&self, name: &Name) -> Result<()> {
        self.change(Op::Unlink, name.directory, &encode().opaque(&name.text).u32(0))
    }

    pub fn remove_tree(&self, top: Name) -> Result<()> {
        let mut pending = vec![top];
        while let Some(name) = pending.pop() {
            let file = self.get(&name)?;
            if !file.is_directory() {
                self.unlink(&name)?;
                continue;
            }
            let inside = self.entries(file.id)?.map(|it| Ok(it?.0)).collect::<Result<Vec<_>>>()?;
            if inside.is_empty() {
                self.change(Op::Rmdir, name.directory, &encode().u32(0).opaque(&name.text))?;
            } else {
                pending.push(name);
                pending.extend(inside);
            }
        }
        Ok(())
    }

    /// Whether the file has `data` at this place. Only a checksum travels.
    pub fn has_data(&self, file: Uuid, offset: u64, data: &[u8]) -> Result<bool> {
        let arguments = encode().u64(ANONYMOUS).u64(offset).length(data.len()).u32(0);
        let (_, mut reply) = self.send(Op::Rchecksum, file, &arguments, &[], &[])?;
        let is_sha256 = reply.dictionary()?.contains_key(&b"fips-mode-rchecksum"[..]);
        let checksum = reply.skip(8)?.opaque()?;
        Ok(if is_sha256 {
            checksum.starts_with(&Sha256::digest(data))
        } else {
            checksum.starts_with(&Md5::digest(data))
        })
    }

    /// Like `lseek`, so `ENXIO` means that only a hole is left.
    pub fn seek(&self, file: Uuid, offset: u64, what: Seek) -> Result<u64> {
        self.call(Op::Seek, file, &encode().u64(ANONYMOUS).u64(offset).u32(what as u32))?.u64()
    }

    /// Where the first byte from this offset on is that may have been written, or `u64::MAX`.
    pub fn next_data(&self, file: Uuid, offset: u64) -> Result<u64> {
        match self.seek(file, offset, Seek::Data) {
            Err(Error::Refused(Errno::NXIO)) => Ok(u64::MAX),
            Err(Error::Refused(_)) => Ok(offset),
            other => other,
        }
    }

    /// It stops short at the end of the file, and also before a bad sector.
    pub fn read(&self, file: Uuid, offset: u64, length: usize) -> Result<Vec<u8>> {
        self.read_with(OFlags::empty(), file, offset, length)
    }

    /// Reads whole blocks of the disk. The kernel's cache reads larger pieces, which can have a bad sector.
    pub fn read_disk(&self, file: Uuid, offset: u64, length: usize) -> Result<Vec<u8>> {
        self.read_with(OFlags::DIRECT, file, offset, length)
    }

    fn read_with(&self, flags: OFlags, file: Uuid, offset: u64, length: usize) -> Result<Vec<u8>> {
        let arguments = encode().u64(ANONYMOUS).u64(offset).length(length).u32(flags.bits());
        let (_, mut reply) = self.send(Op::Read, file, &arguments, &[], &[])?;
        let length = reply.skip(STATUS_BYTES)?.u32()?;
        reply.dictionary()?;
        Ok(reply.take(length as usize)?.to_vec())
    }

    pub fn write(&self, file: Uuid, offset: u64, data: &[u8]) -> Result<()> {
        let arguments = encode().u64(ANONYMOUS).u64(offset).length(data.len()).u32(0);
        let (written, _) = self.send(Op::Write, file, &arguments, &[], data)?;
        if written as usize == data.len() { Ok(()) } else { Err(Error::Refused(Errno::NOSPC)) }
    }

    pub fn sync(&self, file: Uuid) -> Result<File> {
        File::decode(&mut self.call(Op::Fsync, file, &encode().u64(ANONYMOUS).u32(0))?)
    }

    pub fn truncate(&self, file: Uuid, size: u64) -> Result<()> {
        self.change(Op::Truncate, file, &encode().u64(size))
    }

    /// Reserves space, if the file system can.
    pub fn allocate(&self, file: Uuid, size: u64) -> Result<()> {
        let arguments = encode().u64(ANONYMOUS).u32(0).u64(0).u64(size);
        unless(&[Errno::OPNOTSUPP], self.change(Op::Fallocate, file, &arguments)).map(drop)
    }

    /// Turns a range into reserved space, or else writes zeros.
    pub fn zero(&self, file: Uuid, range: &Range<u64>) -> Result<()> {
        self.change(Op::Zerofill, file, &encode().u64(ANONYMOUS).u64(range.start).u64(range.end - range.start))
    }

    pub fn set_status(&self, like: &File, fields: Fields) -> Result<()> {
        self.change(Op::Setattr, like.id, &encode().raw(&like.encoded).u32(fields as u32))
    }

    pub fn attributes(&self, file: Uuid) -> Result<Attributes> {
        self.call(Op::Getxattr, file, &encode().u32(0).opaque(b""))?.dictionary()
    }

    pub fn set_attribute(&self, file: Uuid, key: &[u8], value: &[u8]) -> Result<()> {
        self.change(Op::Setxattr, file, &encode().u32(0).dictionary(&[(key, Value::Bytes(value))]))
    }

    pub fn remove_attribute(&self, file: Uuid, key: &[u8]) -> Result<()> {
        self.change(Op::Removexattr, file, &encode().opaque(key))
    }

    /// Adds to a mark atomically, if the file still exists. The brick then lists the file in its index, or ends that.
    pub fn add_to_mark(&self, file: Uuid, key: &str, counters: Counters) -> Result<()> {
        self.add_to_marks(file, &[(key, counters)])
    }

    /// Like [`Self::add_to_mark`]. The index lists the file only after it has all of these marks.
    pub fn add_to_marks(&self, file: Uuid, marks: &[(&str, Counters)]) -> Result<()> {
        let values: Vec<_> = marks.iter().map(|(key, counters)| (key.as_bytes(), counters.encode())).collect();
        let pairs: Vec<_> = values.iter().map(|(key, value)| (*key, Value::Bytes(value))).collect();
        unless(GONE, self.change(Op::Xattrop, file, &encode().u32(0).dictionary(&pairs))).map(drop)
    }

    /// Whether its index lists a file that another replica may have missed a change of.
    pub fn has_marks(&self) -> Result<bool> {
        Ok(self.virtual_attribute(ROOT, "glusterfs.xattrop_index_count")? != [0; 8])
    }
}
