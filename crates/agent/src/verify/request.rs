//! The arguments of a job.

use std::num::NonZeroU64;
use std::path::PathBuf;

use super::names::Names;
use crate::error::{Result, fail};

pub const USAGE: &str =
    "usage: verify start VOLUME full|quick RATE [ACTION FOLDER ...] | schedule VOLUME PERIOD OFFSET RATE";

pub struct Request {
    /// As on the command line. They identify a running job.
    pub words: Vec<String>,
    pub is_quick: bool,
    /// In bytes per second.
    pub rate: NonZeroU64,
    pub action: Action,
}

pub enum Action {
    Compare,
    Save { folder: PathBuf, paths: Vec<Names> },
    Repair { folder: PathBuf, own_hosts: Vec<String>, authority: Authority },
}

/// Why the source of a repair may overwrite the other replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Authority {
    /// It is known to be right.
    Evidence,
    /// The user has chosen it, so it is enough that no evidence is against it.
    Chosen,
}

impl Request {
    pub fn parse(words: &[&str]) -> Result<Self> {
        let owned = |words: &[&str]| words.iter().map(|&it| it.to_owned()).collect();
        let repair = |folder: &str, hosts, authority| Action::Repair {
            folder: folder.into(),
            own_hosts: owned(hosts),
            authority,
        };
        let [depth, rate, rest @ ..] = words else { fail!("{USAGE}") };
        let Ok(rate) = rate.parse() else { fail!("{USAGE}") };
        let action = match rest {
            [] => Action::Compare,
            ["save", folder, paths @ ..] => {
                Action::Save { folder: folder.into(), paths: paths.iter().map(|it| Names::parse(it)).collect() }
            }
            ["repair", folder, hosts @ ..] => repair(folder, hosts, Authority::Evidence),
            ["overwrite", folder, hosts @ ..] => repair(folder, hosts, Authority::Chosen),
            _ => fail!("{USAGE}"),
        };
        Ok(Self { words: owned(words), is_quick: *depth == "quick", rate, action })
    }
}
