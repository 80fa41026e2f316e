//! Parses what a node reports about its controls.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::{NodeName, Output, ReadError, SpecVersion, VersionName};
use crate::tools::succeeded;

#[derive(Clone, Debug, Default)]
pub(crate) struct NodeControls {
    pub(super) machine: String,
    /// The user and the port of the connection that has asked.
    pub(super) login: Option<(String, u16)>,
    pub(super) site: Option<Site>,
    pub(crate) versions: BTreeMap<VersionName, SpecVersion>,
    /// The versions that still have their secrets.
    pub(super) with_secrets: BTreeSet<VersionName>,
    pub(crate) current: Option<VersionName>,
    pub(super) unapplied: Vec<String>,
    /// The release and the build of its bricklayer, if that runs.
    pub(super) binary: Option<(String, String)>,
    /// The id of the last binary that the node got, and why it does not run. That is empty if it did.
    pub(super) offered: Option<(String, String)>,
    pub(super) host_keys: Vec<String>,
    pub(super) key: Option<String>,
    pub(super) next_key: Option<String>,
    /// The rows `trusts` and `knows`, with their kind.
    pub(super) peer_rows: BTreeSet<String>,
    pub(super) has: BTreeSet<String>,
    pub(super) operators: Vec<String>,
    pub(super) unreachable: Vec<String>,
    pub(super) page_problem: Option<String>,
}

/// Which node a machine is, and how it logs in to the others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Site {
    pub(crate) node: NodeName,
    pub(crate) user: String,
    pub(crate) port: u16,
}

impl Site {
    pub(crate) fn read(text: &str) -> Option<Self> {
        let (node, rest) = text.trim_end().split_once(' ')?;
        let (user, port) = login(rest)?;
        Some(Self { node: NodeName::new(node).ok()?, user, port })
    }
}

impl NodeControls {
    /// Whether the node has more than the versions of the spec.
    pub(super) fn has_controls(&self) -> bool {
        self.current.is_some() || self.site.is_some() || self.binary.is_some()
    }

    pub(super) fn read(output: &Output) -> Result<Self, ReadError> {
        succeeded(output, "coreutils")?;
        let mut node = Self::default();
        for line in output.stdout.lines() {
            let (kind, value) = line.split_once('\t').ok_or_else(|| ReadError::Garbled(format!("`{line}`")))?;
            let pair = || value.split_once(' ').map(|(first, rest)| (first.to_owned(), rest.to_owned()));
            match kind {
                "machine" => value.clone_into(&mut node.machine),
                "login" => node.login = login(value),
                "site" => node.site = Site::read(value),
                // A damaged version counts as missing, so another node replaces it.
                "version" => match SpecVersion::read(value) {
                    Ok(version) => _ = node.versions.insert(version.name.clone(), version),
                    Err(ReadError::Garbled(_)) => {}
                    Err(newer) => return Err(newer),
                },
                "secrets" => node.with_secrets.extend(value.parse::<VersionName>()),
                "current" => node.current = value.parse().ok(),
                "unapplied" => node.unapplied.push(value.to_owned()),
                "binary" => node.binary = pair(),
                "offered" => node.offered = pair(),
                "host" => node.host_keys.extend(public_key(value)),
                "key" => node.key = public_key(value),
                "next" => node.next_key = public_key(value),
                "trusts" | "knows" => _ = node.peer_rows.insert(line.to_owned()),
                "has" => _ = node.has.insert(value.to_owned()),
                "operator" => node.operators.push(value.to_owned()),
                "unreachable" => node.unreachable.push(value.to_owned()),
                "page" => node.page_problem = Some(value.to_owned()),
                _ => return Err(ReadError::Garbled(format!("unknown record `{kind}`"))),
            }
        }
        Ok(node)
    }
}

fn login(text: &str) -> Option<(String, u16)> {
    let (user, port) = text.split_once(' ')?;
    let is_name = !user.starts_with('-') && user.chars().all(|it| it.is_ascii_alphanumeric() || "_-.@".contains(it));
    Some((user.to_owned(), port.parse().ok().filter(|_| is_name)?))
}

/// A key becomes a part of the files of other nodes, so it must be no more than a type and its digits.
fn public_key(text: &str) -> Option<String> {
    let is_word = |word: &str| word.chars().all(|it| it.is_ascii_alphanumeric() || "+/=-@.".contains(it));
    text.split_once(' ').filter(|(kind, digits)| is_word(kind) && is_word(digits)).map(|_| text.to_owned())
}
