//! The manual recovery procedures of a cluster, for use when bricklayer itself does not work.

use crate::model::ClusterName;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Runbook {
    pub cluster: ClusterName,
    pub chapters: Vec<Chapter>,
}

/// The procedure for one situation, such as a volume that is not healed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chapter {
    pub title: String,
    pub steps: Vec<Instruction>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instruction {
    /// What to do, and what to check before the next instruction.
    pub says: String,
    /// Where to run the commands: `node01`, `any node`.
    pub on: String,
    pub commands: Vec<String>,
}
