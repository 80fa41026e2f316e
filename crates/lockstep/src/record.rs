//! The record of a node, which says which replicas are current, and the names that it uses.

use std::fmt;
use std::str::FromStr;

use crate::Malformed;

/// The first word of a stored record.
const VERSION: &str = "1";

/// Of two records, the one with the higher epoch is right. Its text is `VERSION EPOCH HOLDER SINCE`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// Odd if both replicas are current, even if one is, and 0 without a record.
    pub epoch: u64,
    pub holder: Holder,
    /// When the record got this holder, in seconds since 1970.
    pub since: u64,
}

/// The replicas that have every acknowledged write.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Holder {
    /// The node has no record yet.
    #[default]
    None,
    Both,
    Only(ReplicaId),
}

/// `NODE@ID`. A node gets a new one if its bricks are replaced, or put back to a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaId {
    pub node: String,
    pub id: String,
}

/// One run of Pacemaker with one replica: `ID.BOOT.START.GENERATION`. All that a node knows about its peer ends with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run(String);

impl Run {
    /// `generation` is the one on the bricks when the run begins, if they can be read.
    #[must_use]
    pub fn new(replica: &str, boot: &str, start: &str, generation: Option<u64>) -> Self {
        let generation = generation.map_or_else(|| "x".to_owned(), |it| it.to_string());
        Self(format!("{replica}.{boot}.{start}.{generation}"))
    }

    /// Whether it is the run of this replica, boot and Pacemaker.
    #[must_use]
    pub fn is_of(&self, replica: &str, boot: &str, start: &str) -> bool {
        self.0.split('.').take(3).eq([replica, boot, start])
    }

    /// See [`ReplicaId::id`].
    #[must_use]
    pub fn replica(&self) -> &str {
        self.0.split('.').next().unwrap_or_default()
    }

    /// `None` if the bricks could not be read. A release without generations counts as 0.
    #[must_use]
    pub fn generation(&self) -> Option<u64> {
        self.0.split('.').nth(3).map_or(Some(0), |it| it.parse().ok())
    }
}

impl FromStr for Record {
    type Err = Malformed;

    fn from_str(text: &str) -> Result<Self, Malformed> {
        let [VERSION, epoch, holder, since, ..] = text.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err(Malformed);
        };
        Ok(Self { epoch: epoch.parse()?, holder: holder.parse()?, since: since.parse()? })
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { epoch, holder, since } = self;
        write!(f, "{VERSION} {epoch} {holder} {since}")
    }
}

impl FromStr for Holder {
    type Err = Malformed;

    fn from_str(text: &str) -> Result<Self, Malformed> {
        match text {
            "none" => Ok(Self::None),
            "both" => Ok(Self::Both),
            one => one.parse().map(Self::Only),
        }
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::None => f.write_str("none"),
            Self::Both => f.write_str("both"),
            Self::Only(replica) => replica.fmt(f),
        }
    }
}

impl FromStr for ReplicaId {
    type Err = Malformed;

    fn from_str(text: &str) -> Result<Self, Malformed> {
        let (node, id) = text.split_once('@').ok_or(Malformed)?;
        Ok(Self { node: node.to_owned(), id: id.to_owned() })
    }
}

impl fmt::Display for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.node, self.id)
    }
}

impl FromStr for Run {
    type Err = Malformed;

    fn from_str(text: &str) -> Result<Self, Malformed> {
        if matches!(text, "" | "-") { Err(Malformed) } else { Ok(Self(text.to_owned())) }
    }
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_opens_with_and_without_its_padding() {
        for text in ["1 7 both 500", "1 8 node01@9f3c 0", "1 0 none 0"] {
            let record: Record = format!("{text:511}\n").parse().unwrap();
            assert_eq!((record.to_string(), text.parse()), (text.to_owned(), Ok(record)));
        }
    }

    #[test]
    fn an_empty_damaged_or_newer_record_is_not_a_missing_one() {
        for text in ["", "\0\0\0\0", "1 7 both", "1 x both 5", "1 7 bot 5", "2 7 both 5"] {
            assert_eq!(text.parse::<Record>(), Err(Malformed), "{text}");
        }
    }
}
