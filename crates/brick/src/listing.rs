//! Reads a directory piece by piece, so that its size does not matter.

use uuid::Uuid;

use crate::client::Op;
use crate::xdr::{Decoder, encode};
use crate::{Brick, File, Name, Result};

const PAGE_BYTES: u32 = 1 << 16;

impl Brick {
    /// The names in a directory, each with its file.
    pub fn entries(&self, directory: Uuid) -> Result<impl Iterator<Item = Result<(Name, File)>>> {
        Listing::open(self, directory, Op::Readdirp, |name, reply| {
            let file = File::decode(reply)?;
            reply.dictionary()?;
            Ok((name, file))
        })
    }

    /// Unlike [`Self::entries`], this works for the indices of the brick.
    pub fn names(&self, directory: Uuid) -> Result<impl Iterator<Item = Result<Name>>> {
        Listing::open(self, directory, Op::Readdir, |name, _| Ok(name))
    }
}

struct Listing<'a, T> {
    brick: &'a Brick,
    directory: Uuid,
    descriptor: u64,
    op: Op,
    /// Reads what follows the name of an entry.
    complete: fn(Name, &mut Decoder) -> Result<T>,
    /// Where the next page begins. `None` after the last one, or an error.
    offset: Option<u64>,
    page: std::vec::IntoIter<T>,
}

impl<'a, T> Listing<'a, T> {
    fn open(brick: &'a Brick, directory: Uuid, op: Op, complete: fn(Name, &mut Decoder) -> Result<T>) -> Result<Self> {
        let descriptor = brick.call(Op::Opendir, directory, &encode())?.u64()?;
        Ok(Self { brick, directory, descriptor, op, complete, offset: Some(0), page: Vec::new().into_iter() })
    }

    fn read_page(&mut self, start: u64) -> Result<()> {
        let mut reply =
            self.brick.call(self.op, self.directory, &encode().u64(self.descriptor).u64(start).u32(PAGE_BYTES))?;
        let (mut page, mut offset) = (Vec::new(), None);
        while reply.u32()? != 0 {
            offset = Some(reply.skip(8)?.u64()?);
            let name = Name::new(self.directory, reply.skip(8)?.opaque()?);
            let is_child = !matches!(&name.text[..], b"." | b"..");
            page.extend(Some((self.complete)(name, &mut reply)?).filter(|_| is_child));
        }
        (self.page, self.offset) = (page.into_iter(), offset);
        Ok(())
    }
}

impl<T> Iterator for Listing<'_, T> {
    type Item = Result<T>;

    fn next(&mut self) -> Option<Result<T>> {
        loop {
            if let Some(entry) = self.page.next() {
                return Some(Ok(entry));
            }
            let start = self.offset.take()?;
            if let Err(error) = self.read_page(start) {
                return Some(Err(error));
            }
        }
    }
}

impl<T> Drop for Listing<'_, T> {
    fn drop(&mut self) {
        _ = self.brick.change(Op::Releasedir, self.directory, &encode().u64(self.descriptor));
    }
}
