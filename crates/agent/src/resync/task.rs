//! What the daemon can ask of its worker. On the command line, commas separate a task from its arguments.

use std::fmt;
use std::str::FromStr;

use lockstep::Malformed;

use super::marks::{self, Index};
use super::{Replica, Scope, Sides, comparison, gaps, leaks, listing, locked, passes, refill, repair, scans, space};
use crate::error::Result;
use crate::notes::Notes;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Task {
    AddBlanks,
    BlameDirty,
    CheckKeyBlocks,
    ClearDirty,
    FindLocks,
    HandOverBlame,
    HandOverDirty,
    /// Runs until `SIGTERM`, and also copies data without locks.
    HealFiles,
    /// Runs until `SIGTERM`.
    HealNames,
    Inspect,
    Mend,
    Recheck,
    ReleaseLocks,
    RemoveListing,
    RequestImage,
    RequireShards,
    Sync,
    Trim,
    /// It changes the other tasks of its worker: their walks pass over the shards of an image.
    TrustIndices,
    /// Like [`Self::Mend`], and writes the listing for this resync.
    List(String),
    /// Compares with the listing of this resync.
    Compare(String, Scope),
    /// It has the path of a log.
    HealData(String),
    /// Becomes GlusterFS's healer, with this log.
    HealRest(String),
    Repair(Sides),
}

const WITHOUT_ARGUMENTS: [(Task, &str); 19] = [
    (Task::AddBlanks, "add-blanks"),
    (Task::BlameDirty, "blame-dirty"),
    (Task::CheckKeyBlocks, "check-key-blocks"),
    (Task::ClearDirty, "clear-dirty"),
    (Task::FindLocks, "find-locks"),
    (Task::HandOverBlame, "hand-over-blame"),
    (Task::HandOverDirty, "hand-over-dirty"),
    (Task::HealFiles, "heal,files"),
    (Task::HealNames, "heal,names"),
    (Task::Inspect, "inspect"),
    (Task::Mend, "mend"),
    (Task::Recheck, "recheck"),
    (Task::ReleaseLocks, "release-locks"),
    (Task::RemoveListing, "remove-listing"),
    (Task::RequestImage, "request-image"),
    (Task::RequireShards, "require-shards"),
    (Task::Sync, "sync"),
    (Task::Trim, "trim"),
    (Task::TrustIndices, "trust-indices"),
];

impl Task {
    pub(super) fn run(&self, replicas: &[Replica], notes: &Notes) -> Result<()> {
        let each = |work: &dyn Fn(&Replica) -> Result<()>| replicas.iter().try_for_each(work);
        match self {
            Self::AddBlanks => each(&refill::add_as_blanks),
            Self::BlameDirty => each(&marks::blame_dirty),
            Self::CheckKeyBlocks => each(&|it| gaps::check_key_blocks(&it.root, notes)),
            Self::ClearDirty => each(&marks::clear_dirty),
            Self::FindLocks => leaks::find(replicas, notes),
            Self::HandOverBlame => each(&marks::hand_over_blame),
            Self::HandOverDirty => each(&|it| marks::hand_over(it, Index::Dirty)),
            Self::HealFiles => passes::heal(replicas, notes, true),
            Self::HealNames => passes::heal(replicas, notes, false),
            Self::Inspect => each(&|it| gaps::inspect(&it.root, notes, true)),
            Self::Mend => each(&scans::mend),
            Self::Recheck => each(&scans::recheck),
            Self::ReleaseLocks => each(&leaks::release),
            Self::RemoveListing => each(&listing::remove),
            Self::RequestImage => each(&marks::request_image),
            Self::RequireShards => each(&gaps::require_none),
            Self::Sync => each(&Replica::sync),
            Self::Trim => each(&space::trim),
            Self::TrustIndices => Ok(()),
            Self::List(resync) => each(&|it| scans::mend_and_list(it, resync)),
            Self::Compare(resync, scope) => each(&|it| comparison::compare(it, resync, scope)),
            Self::HealData(log) => each(&|it| locked::heal(it, log)),
            Self::HealRest(log) => locked::become_gluster_healer(replicas, notes, log),
            Self::Repair(sides) => repair::repair(replicas, notes, *sides),
        }
    }
}

impl fmt::Display for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::List(resync) => write!(f, "mend,{resync}"),
            Self::Compare(resync, Scope { time, proof }) => write!(f, "compare,{resync},{time},{proof}"),
            Self::HealData(log) => write!(f, "heal-data,{log}"),
            Self::HealRest(log) => write!(f, "heal-rest,{log}"),
            Self::Repair(Sides { other, is_stale, step }) => {
                write!(f, "repair,{other},{},{step}", if *is_stale { "stale" } else { "current" })
            }
            _ => f.write_str(WITHOUT_ARGUMENTS.iter().find(|it| it.0 == *self).ok_or(fmt::Error)?.1),
        }
    }
}

impl FromStr for Task {
    type Err = Malformed;

    fn from_str(text: &str) -> std::result::Result<Self, Malformed> {
        Ok(match text.split(',').collect::<Vec<_>>()[..] {
            ["mend", resync] => Self::List(resync.to_owned()),
            ["compare", resync, time, proof] => {
                let scope = Scope { time: time.parse()?, proof: proof.to_owned() };
                Self::Compare(resync.to_owned(), scope)
            }
            ["heal-data", log] => Self::HealData(log.to_owned()),
            ["heal-rest", log] => Self::HealRest(log.to_owned()),
            ["repair", other, own @ ("stale" | "current"), step] => {
                Self::Repair(Sides { other: other.parse()?, is_stale: own == "stale", step: step.parse()? })
            }
            _ => WITHOUT_ARGUMENTS.into_iter().find(|it| it.1 == text).ok_or(Malformed)?.0,
        })
    }
}
