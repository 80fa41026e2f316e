//! The state of an image. It is one line of JSON at the start of its file, so it is replicated with the data.
//!
//! The file system begins after the first shard. An ordinary mount of the volume shows only that shard, so nobody can mount
//! the file system by mistake.

use std::fmt;
use std::str::FromStr;

use lockstep::{Malformed, words};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::error::{Result, fail};
use crate::system::files::PAGE;

/// An image with XFS has the first format, which release 0.3 reads. One with btrfs has this.
const FORMAT: u32 = 2;
/// A disk writes one sector completely or not at all.
pub const HEADER_BYTES: usize = 512;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Header {
    format: u32,
    /// It rises with each change, which shows the newest of several replicas.
    pub serial: u64,
    pub state: ImageState,
    pub size: u64,
    /// Whether the plain files on the volume are a copy that a move has read or written.
    pub has_copy: bool,
    /// The version of the CIB at which both sides were equal, while the service was stopped.
    pub equal_at: String,
    /// It has one while the file system is mounted, and after a crash.
    #[serde(serialize_with = "write_claim", deserialize_with = "read_claim")]
    pub claim: Option<Claim>,
    #[serde(default)]
    pub needs_check: bool,
    /// How many snapshots are kept. Only btrfs has this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshots: Option<SnapshotCounts>,
    /// The patterns of the files that have a copy beside the image. They are in a second line, after the first sector.
    #[serde(skip)]
    pub outline: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ImageState {
    /// It is not formatted.
    New,
    /// It has the service's files.
    Live,
    /// The volume has them.
    Spare,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Filesystem {
    Xfs,
    Btrfs,
}
words!(Filesystem: Xfs "xfs", Btrfs "btrfs");

/// `HOURLY,DAILY,WEEKLY` on the command line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SnapshotCounts {
    pub hourly: u8,
    pub daily: u8,
    pub weekly: u8,
}

impl FromStr for SnapshotCounts {
    type Err = Malformed;

    fn from_str(text: &str) -> std::result::Result<Self, Malformed> {
        match text.split(',').map(str::parse).collect::<Vec<_>>()[..] {
            [Ok(hourly), Ok(daily), Ok(weekly)] => Ok(Self { hourly, daily, weekly }),
            _ => Err(Malformed),
        }
    }
}

/// `KIND NODE TOKEN`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    pub kind: Claimant,
    pub node: String,
    pub token: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Claimant {
    Service,
    Job,
    /// A person, or a job whose end no other node can see.
    Hand,
    /// It has ended. Anybody may override the claim, and then treats the image as after a crash.
    Abandoned,
}
words!(Claimant: Service "service", Job "task", Hand "hand", Abandoned "job");

impl Header {
    pub fn new() -> Self {
        let (equal_at, outline) = Default::default();
        let state = ImageState::New;
        Self {
            format: 1,
            serial: 0,
            state,
            size: 0,
            has_copy: false,
            equal_at,
            claim: None,
            needs_check: false,
            snapshots: None,
            outline,
        }
    }

    pub fn filesystem(&self) -> Filesystem {
        if self.snapshots.is_some() { Filesystem::Btrfs } else { Filesystem::Xfs }
    }

    fn own_format(&self) -> u32 {
        if self.snapshots.is_some() { FORMAT } else { 1 }
    }

    /// Takes the start of the file. `None` if that is damaged, or is from a newer release.
    pub fn parse(data: &[u8]) -> Option<Self> {
        let (sector, rest) = data.split_at(data.len().min(HEADER_BYTES));
        let header = serde_json::from_slice::<Self>(sector).ok().filter(|it| it.format == it.own_format())?;
        Some(Self { outline: String::from_utf8_lossy(rest).split_whitespace().map(str::to_owned).collect(), ..header })
    }

    /// Only a newer release can judge the header of a later format.
    pub fn is_intact(data: &[u8]) -> bool {
        let values = serde_json::from_slice::<serde_json::Value>(&data[..data.len().min(HEADER_BYTES)]);
        Self::parse(data).is_some() || values.is_ok_and(|it| it["format"].as_u64() > Some(FORMAT.into()))
    }

    /// The first page of the file.
    pub fn encode(&self) -> Result<Vec<u8>> {
        let (mut page, header) = (Vec::new(), Self { format: self.own_format(), ..self.clone() });
        for (line, end) in [(serde_json::to_string(&header)?, HEADER_BYTES), (self.outline.join(" "), PAGE)] {
            page.extend(line.as_bytes());
            if page.len() >= end {
                fail!("the paths of the service are too long for the header of its image");
            }
            page.resize(end - 1, b' ');
            page.push(b'\n');
        }
        Ok(page)
    }
}

impl FromStr for Claim {
    type Err = Malformed;

    fn from_str(text: &str) -> std::result::Result<Self, Malformed> {
        let [kind, node, token] = text.split(' ').collect::<Vec<_>>()[..] else { return Err(Malformed) };
        Ok(Self { kind: kind.parse()?, node: node.to_owned(), token: token.to_owned() })
    }
}

impl fmt::Display for Claim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.kind, self.node, self.token)
    }
}

#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
fn write_claim<S: Serializer>(claim: &Option<Claim>, serializer: S) -> std::result::Result<S::Ok, S::Error> {
    serializer.serialize_str(&claim.as_ref().map(ToString::to_string).unwrap_or_default())
}

fn read_claim<'a, D: Deserializer<'a>>(deserializer: D) -> std::result::Result<Option<Claim>, D::Error> {
    let text = String::deserialize(deserializer)?;
    (!text.is_empty()).then(|| text.parse().map_err(|_| de::Error::custom("the claim is damaged"))).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST_FORM: &str = r#"{"format": 1, "serial": 3, "state": "live", "size": 9, "has_copy": false, "equal_at": "", "claim": "job a 1"}"#;

    fn sector(text: &str) -> Vec<u8> {
        format!("{text:511}\n").into_bytes()
    }

    #[test]
    fn a_header_of_any_release_is_intact_and_comes_back() {
        let header = Header::parse(&[sector(FIRST_FORM), b"a/* b  \n".to_vec()].concat()).unwrap();
        assert_eq!(
            (header.claim.as_ref().unwrap().kind, &header.outline[..]),
            (Claimant::Abandoned, &["a/*".into(), "b".into()][..])
        );
        for header in [Header { claim: None, needs_check: true, ..header.clone() }, header] {
            assert_eq!(Header::parse(&header.encode().unwrap()), Some(header));
        }
        let with_btrfs = Header { format: 2, snapshots: "24,7,4".parse().ok(), ..Header::new() };
        assert_eq!(Header::parse(&Header { format: 1, ..with_btrfs.clone() }.encode().unwrap()), Some(with_btrfs));
        let newer = sector(r#"{"format": 3}"#);
        assert!(Header::is_intact(&newer) && Header::parse(&newer).is_none());
    }

    #[test]
    fn zeros_garbage_and_changed_words_are_no_header() {
        let words =
            [("live", "lixe"), ("serial", "sxrial"), ("job a", "job_a"), ("}", "} x"), ("9", "[]"), ("1,", "2,")];
        let changed = words.map(|(old, new)| sector(&FIRST_FORM.replace(old, new)));
        for data in changed.iter().chain(&[vec![], vec![0; 512], vec![0xfe; 512], sector("5"), sector("[]")]) {
            assert!(!Header::is_intact(data), "{}", String::from_utf8_lossy(data));
        }
    }
}
