//! How the replicas of one file disagree.

use std::collections::{BTreeMap, BTreeSet};

use brick::Attributes;
use rustix::fs::FileType;
use serde::Serialize;
use uuid::Uuid;

use super::names::Names;
use super::replica::Entry;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Kind {
    /// The file has changed during the comparison.
    Changing,
    Missing,
    Type,
    Id,
    Target,
    Owner,
    Mode,
    Attributes,
    Size,
    Contents,
    Unreadable,
    ExtraLink,
}

impl Kind {
    /// Whether a heal of the directory repairs it.
    pub fn is_of_names(self) -> bool {
        matches!(self, Self::Missing | Self::Type | Self::Id | Self::Target)
    }

    pub fn is_of_data(self) -> bool {
        matches!(self, Self::Size | Self::Contents | Self::Unreadable)
    }
}

/// What one replica has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    HasName(bool),
    Type(FileType),
    Id(Uuid),
    /// Of a link, or of a device.
    Target(Vec<u8>, (u32, u32)),
    Owner((u32, u32)),
    Mode(u32),
    Attributes(Attributes),
    Size(u64),
    Digest([u8; 32]),
    HasReadError(bool),
}

/// By the position of each replica in the set.
pub type Values = BTreeMap<usize, Value>;
pub type Property = (Kind, fn(&Entry) -> Value);

/// The properties that make two entries the same file.
pub const IDENTITY: [Property; 3] = [
    (Kind::Type, |it| Value::Type(it.kind)),
    (Kind::Id, |it| Value::Id(it.id)),
    (Kind::Target, |it| Value::Target(it.target.clone(), it.device)),
];
pub const METADATA: [Property; 4] = [
    (Kind::Owner, |it| Value::Owner(it.owner)),
    (Kind::Mode, |it| Value::Mode(it.mode)),
    (Kind::Attributes, |it| Value::Attributes(it.attributes.clone())),
    (Kind::Size, |it| Value::Size(it.size)),
];

/// One for each replica. Empty if the file has changed during the lookups.
pub type Entries = Vec<Option<Entry>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mismatch {
    pub path: Names,
    pub kind: Kind,
    /// An arbiter has no size and no contents.
    pub values: Values,
    pub entries: Entries,
    pub position: Position,
    /// For an extra link, a name of the same file that all replicas have.
    pub shared_path: Names,
    /// For an unreadable file, what each replica has in the first readable block that differs.
    pub digests: Values,
    pub evidence: Evidence,
}

/// Where a recheck of the contents continues.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The contents are equal up to here, except for the failed blocks.
    pub offset: u64,
    /// The offsets of the unreadable blocks before `offset`.
    pub failed_blocks: Vec<u64>,
}

/// `evidence.rs` finds it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Evidence {
    /// The replicas with data that are known to be right.
    pub intact: BTreeSet<usize>,
    /// Where the contents differ.
    pub ranges: Vec<(u64, u64)>,
    /// What each replica has in the whole file.
    pub versions: Values,
    /// For each replica, how many of its blocks fail their checksum although another replica's version passes.
    pub failed_checksums: BTreeMap<usize, usize>,
}

impl Mismatch {
    pub fn new(path: &Names, kind: Kind, values: Values, entries: Entries) -> Self {
        let (position, shared_path, digests, evidence) = Default::default();
        Self { path: path.clone(), kind, values, entries, position, shared_path, digests, evidence }
    }

    pub fn is_changing(&self) -> bool {
        let is_marked = self.entries.iter().flatten().any(|it| it.is_marked);
        self.kind == Kind::Changing || (is_marked && self.kind != Kind::Missing)
    }

    pub fn replicas_with(&self, value: &Value) -> Vec<usize> {
        self.values.iter().filter(|it| it.1 == value).map(|it| *it.0).collect()
    }
}

/// The replicas that agree with each other. Those that have a missing name, or a read error, come first.
pub fn groups(values: &Values) -> Vec<Vec<usize>> {
    let mut groups: Vec<(&Value, Vec<usize>)> = Vec::new();
    for (&at, value) in values {
        match groups.iter_mut().find(|it| it.0 == value) {
            Some((_, group)) => group.push(at),
            None => groups.push((value, vec![at])),
        }
    }
    groups.sort_by_key(|it| !matches!(it.0, Value::HasName(true) | Value::HasReadError(true)));
    groups.into_iter().map(|it| it.1).collect()
}

pub fn differ<T: PartialEq>(values: impl IntoIterator<Item = T>) -> bool {
    let mut values = values.into_iter();
    values.next().is_some_and(|first| values.any(|other| other != first))
}

pub fn ids(entries: &[Option<Entry>]) -> Vec<Option<Uuid>> {
    entries.iter().map(|it| it.as_ref().map(|it| it.id)).collect()
}

/// The id, if all replicas have the name for the same file.
pub fn shared_id(entries: &[Option<Entry>]) -> Option<Uuid> {
    let ids = ids(entries);
    (*ids.first()?).filter(|_| !differ(&ids))
}

pub fn shared_directory(entries: &[Option<Entry>]) -> Option<Uuid> {
    shared_id(entries).filter(|_| entries.iter().flatten().all(|it| it.kind.is_dir()))
}
