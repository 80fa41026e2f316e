//! The files for TLS on a node. A simulated certificate is one line of text, and has no key.

use std::collections::BTreeMap;
use std::fmt;

use crate::world::node::Node;

pub(crate) const FOLDER: &str = "/etc/bricklayer/tls";
pub(crate) const SECURE_ACCESS: &str = "/var/lib/glusterd/secure-access";
pub(super) const TRUSTED: &str = "/etc/bricklayer/tls/ca.pem";
/// The files that `GlusterFS` reads. bricklayer's symbolic links have the text [`LINK`].
pub(super) const LINKS: [&str; 3] =
    ["/usr/lib/ssl/glusterfs.pem", "/usr/lib/ssl/glusterfs.key", "/usr/lib/ssl/glusterfs.ca"];
pub(super) const LINK: &str = "a link to /etc/bricklayer/tls\n";

pub(super) struct FakeCertificate {
    pub(super) fingerprint: String,
    /// The fingerprint of the authority.
    pub(super) signer: String,
    /// In seconds since 1970.
    pub(super) expires: u64,
    pub(super) names: String,
}

impl FakeCertificate {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let ["simulated", fingerprint, signer, expires, names] = text.split_whitespace().collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(Self {
            fingerprint: fingerprint.into(),
            signer: signer.into(),
            expires: expires.parse().ok()?,
            names: names.into(),
        })
    }

    pub(super) fn of(node: &Node, name: &str) -> Option<Self> {
        Self::parse(&node.files.get(&path(name))?.text)
    }
}

impl fmt::Display for FakeCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "simulated {} {} {} {}", self.fingerprint, self.signer, self.expires, self.names)
    }
}

pub(super) fn path(name: &str) -> String {
    format!("{FOLDER}/{name}.pem")
}

pub(super) fn authorities(node: &Node) -> BTreeMap<u32, FakeCertificate> {
    let generation =
        |path: &str| path.strip_prefix(FOLDER)?.strip_prefix("/authority-")?.strip_suffix(".pem")?.parse().ok();
    node.files
        .iter()
        .filter_map(|(path, file)| Some((generation(path)?, FakeCertificate::parse(&file.text)?)))
        .collect()
}

pub(super) fn has_folder(node: &Node) -> bool {
    node.files.keys().any(|path| path.starts_with(FOLDER))
}

/// What bricklayer has created in the folders of other programs.
pub(crate) fn own_links(node: &Node) -> impl Iterator<Item = &'static str> {
    let is_own =
        |path: &&str| node.files.get(*path).is_some_and(|it| it.text == LINK || it.text.starts_with("# bricklayer:"));
    LINKS.into_iter().chain([SECURE_ACCESS]).filter(is_own).filter(|_| has_folder(node))
}
