//! Parses what a node reports about its certificates, and about where GlusterFS uses TLS.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use jiff::Timestamp;

use crate::model::{NodeName, Output, ReadError, canonical_host};
use crate::tools::{rows, succeeded};

/// The number of an authority. Its successor has the next one.
pub(crate) type Generation = u32;

/// Each program has a key of its own, so that the user of a database cannot act as a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
    Gluster,
    /// The status page of the controls.
    Page,
    Proxy,
    /// `word` names the file, and `product` the subject of the certificate.
    Database {
        word: &'static str,
        product: &'static str,
    },
}

impl Purpose {
    /// No node or client has a space in its name, so no list of a volume admits a database.
    pub(super) fn subject(self, node: &NodeName) -> String {
        match self {
            Self::Gluster => node.to_string(),
            Self::Page => "status page".to_owned(),
            Self::Proxy => "web proxy".to_owned(),
            Self::Database { product, .. } => format!("{product} server"),
        }
    }

    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Gluster => "glusterfs",
            Self::Page => "page",
            Self::Proxy => "proxy",
            Self::Database { word, .. } => word,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeTls {
    pub(super) has_files: bool,
    /// Whether the files that GlusterFS reads differ from the node's authorities.
    pub(super) needs_repair: bool,
    pub(super) authorities: BTreeMap<Generation, Authority>,
    /// By the word of their purpose.
    pub(super) certificates: BTreeMap<String, Certificate>,
    /// The files for GlusterFS that somebody else has installed.
    pub(super) foreign: Vec<String>,
    /// One of them, if it is a certificate whose key the agent cannot use.
    pub(super) unfit: Option<String>,
    /// Whether GlusterFS uses TLS for its management traffic.
    pub(crate) is_on: bool,
    pub(super) switch: Option<SwitchMark>,
    pub(super) volumes: BTreeMap<String, StoredVolume>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Authority {
    pub(super) fingerprint: String,
    pub(super) expires: Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Certificate {
    pub(super) signer: Generation,
    pub(super) expires: Timestamp,
    pub(super) names: BTreeSet<String>,
}

/// How far a node is in turning TLS on or off. No file shows with which options the running bricks were started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SwitchMark {
    MustRestart { with_tls: bool },
    Restarted,
}

/// A volume in the files of one glusterd. They can be read while it is stopped or cut off from its peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct StoredVolume {
    pub(super) version: u64,
    pub(super) started: bool,
    /// `None` if only the clients or only the bricks use TLS.
    pub(super) has_tls: Option<bool>,
}

impl NodeTls {
    /// Whether a restart of GlusterFS on this node could disturb a client.
    pub(super) fn is_in_use(&self) -> bool {
        self.volumes.values().any(|volume| volume.started)
    }

    pub(super) fn uses_tls(&self) -> bool {
        self.is_on || self.volumes.values().any(|volume| volume.has_tls == Some(true))
    }

    pub(super) fn read(output: &Output) -> Result<Self, ReadError> {
        succeeded(output, "openssl")?;
        let mut node = Self::default();
        for row in rows(&output.stdout)? {
            match row {
                ["folder", state, _, _, _] => (node.has_files, node.needs_repair) = (true, state != "current"),
                ["unlinked", ..] => node.needs_repair = true,
                ["foreign", path, ..] => node.foreign.push(path.to_owned()),
                ["unfit", path, ..] => node.unfit = Some(path.to_owned()),
                ["authority", generation, fingerprint, expires, _] => {
                    let authority = Authority { fingerprint: fingerprint.to_owned(), expires: time(expires)? };
                    node.authorities.insert(number::<u16>(generation)?.into(), authority);
                }
                ["certificate", purpose, signer, expires, names] => {
                    // An authority that was installed again has two numbers.
                    let earlier = node.certificates.get(purpose).map_or(0, |it| it.signer);
                    let (signer, names) =
                        (earlier.max(number(signer)?), names.split(',').map(canonical_host).collect());
                    node.certificates
                        .insert(purpose.to_owned(), Certificate { signer, expires: time(expires)?, names });
                }
                ["management", ..] => node.is_on = true,
                ["switch", mark, ..] => {
                    let mark = mode(mark).map(|with_tls| SwitchMark::MustRestart { with_tls });
                    node.switch = Some(mark.unwrap_or(SwitchMark::Restarted));
                }
                ["volume", name, version, state, tls] => {
                    let volume =
                        StoredVolume { version: number(version)?, started: state == "started", has_tls: mode(tls) };
                    node.volumes.insert(name.to_owned(), volume);
                }
                [kind, ..] => return Err(ReadError::Garbled(format!("unknown record `{kind}`"))),
            }
        }
        Ok(node)
    }
}

fn mode(word: &str) -> Option<bool> {
    ["on", "off"].contains(&word).then(|| word == "on")
}

fn number<T: FromStr>(text: &str) -> Result<T, ReadError> {
    text.parse().map_err(|_| ReadError::Garbled(format!("`{text}` is not a number")))
}

/// A certificate without an end has the last second of the year 9999, which is beyond the range of a timestamp.
fn time(seconds: &str) -> Result<Timestamp, ReadError> {
    Ok(Timestamp::from_second(number(seconds)?).unwrap_or(Timestamp::MAX))
}
