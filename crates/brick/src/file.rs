//! What a brick says about a file.

use std::collections::BTreeMap;
use std::ops::Neg;

use rustix::fs::FileType;
use uuid::Uuid;

use crate::Result;
use crate::xdr::Decoder;

/// The id of the root directory of each volume.
pub const ROOT: Uuid = Uuid::from_u128(1);
pub(crate) const STATUS_BYTES: usize = 148;

/// Extended attributes, by their names.
pub type Attributes = BTreeMap<Vec<u8>, Vec<u8>>;

/// A name in a directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    pub directory: Uuid,
    pub text: Vec<u8>,
}

impl Name {
    pub fn new(directory: Uuid, text: impl Into<Vec<u8>>) -> Self {
        Self { directory, text: text.into() }
    }
}

/// The status of a file or a directory.
#[derive(Clone, Debug)]
pub struct File {
    /// It is the same on all replicas. A listing shows a nil id for a file that a crash has left without one.
    pub id: Uuid,
    /// The major and the minor number, if it is a device.
    pub device: (u32, u32),
    pub size: u64,
    /// The number of its names.
    pub links: u32,
    /// The user and the group.
    pub owner: (u32, u32),
    pub mode: u32,
    /// In seconds and nanoseconds.
    pub modified: (i64, u32),
    pub changed: (i64, u32),
    pub(crate) encoded: [u8; STATUS_BYTES],
}

impl File {
    pub(crate) fn decode(reply: &mut Decoder) -> Result<Self> {
        let encoded = reply.array()?;
        let mut fields = Decoder::new(Vec::from(encoded));
        let id = Uuid::from_bytes(fields.array()?);
        let (device, size) = ((fields.skip(24)?.u32()?, fields.u32()?), fields.u64()?);
        let seconds = (fields.skip(32)?.u64()?.cast_signed(), fields.u64()?.cast_signed());
        let (modified, changed) = ((seconds.0, fields.skip(12)?.u32()?), (seconds.1, fields.u32()?));
        let (links, owner) = (fields.skip(4)?.u32()?, (fields.u32()?, fields.u32()?));
        Ok(Self { id, device, size, links, owner, mode: fields.skip(4)?.u32()?, modified, changed, encoded })
    }

    #[must_use]
    pub fn kind(&self) -> FileType {
        FileType::from_raw_mode(self.mode)
    }

    #[must_use]
    pub fn is_directory(&self) -> bool {
        self.kind().is_dir()
    }
}

/// The parts of a status that one request can set.
#[derive(Clone, Copy, Debug)]
pub enum Fields {
    OwnerAndMode = 0x07,
    Times = 0x70,
}

/// The value of a mark: how many changes of each kind another replica has missed, or are under way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// For a directory, this demands a comparison of all its names.
    pub data: i32,
    pub metadata: i32,
    pub names: i32,
}

impl Counters {
    pub const ZERO: Self = Self { data: 0, metadata: 0, names: 0 };
    pub const DATA: Self = Self { data: 1, ..Self::ZERO };
    pub const METADATA: Self = Self { metadata: 1, ..Self::ZERO };

    /// Takes the value of the extended attribute.
    #[must_use]
    pub fn decode(value: &[u8]) -> Option<Self> {
        let (&[data, metadata, names], []) = value.as_chunks() else { return None };
        let [data, metadata, names] = [data, metadata, names].map(i32::from_be_bytes);
        Some(Self { data, metadata, names })
    }

    pub(crate) fn encode(self) -> Vec<u8> {
        [self.data, self.metadata, self.names].map(i32::to_be_bytes).concat()
    }

    #[must_use]
    pub fn is_set(self) -> bool {
        self != Self::ZERO
    }
}

impl Neg for Counters {
    type Output = Self;

    fn neg(self) -> Self {
        Self {
            data: self.data.wrapping_neg(),
            metadata: self.metadata.wrapping_neg(),
            names: self.names.wrapping_neg(),
        }
    }
}
