//! Reads the files that people give to bricklayer: specs, secrets, saved plans and configurations to import.
//!
//! Editors, shells and other systems save the same text in many ways. This is the only place that knows them, and the
//! only place that limits the size of a file. All other code gets UTF-8 without a byte order mark.

mod encoding;

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use crate::model::Source;
use encoding::InvalidBytes;

/// The path that stands for standard input.
pub const STANDARD_INPUT: &str = "-";

const MIB: usize = 1 << 20;

/// The purpose of a file, which determines its size limit. `docs/limits.md` lists these limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputKind {
    Spec,
    Secret,
    SavedPlan,
    /// The configuration of a cluster, for `import` or `render --previous`.
    Configuration,
    /// A file of a state folder, other than the simulated cluster.
    State,
}

impl InputKind {
    /// The size limit in bytes.
    pub const fn max_size(self) -> usize {
        match self {
            Self::Spec | Self::State => MIB,
            Self::Secret => 64 << 10,
            Self::SavedPlan => 128 * MIB,
            Self::Configuration => 16 * MIB,
        }
    }
}

/// Why the bytes of a file are not usable as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DecodeError {
    TooLarge,
    /// `before` is the text up to the first byte that `encoding` does not allow.
    Invalid {
        encoding: &'static str,
        before: String,
    },
}

/// Why a file has no text. It never quotes the file, which can contain passwords.
#[derive(Debug, thiserror::Error)]
pub enum InputError {
    #[error("cannot read {name}: {source}")]
    Unreadable { name: String, source: io::Error },
    #[error("{name} is larger than {} MiB", kind.max_size() / MIB)]
    TooLarge { name: String, kind: InputKind },
    #[error("{name}:{line}: the file is not valid {encoding} from here on")]
    NotText { name: String, line: usize, encoding: &'static str },
}

impl InputError {
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::Unreadable { .. } => None,
            Self::TooLarge { kind: InputKind::Configuration, .. } => {
                Some("check that this is the right file; in a CIB, you can delete the element `status`")
            }
            Self::TooLarge { .. } => Some("check that this is the right file"),
            Self::NotText { .. } => Some("save it as UTF-8"),
        }
    }
}

/// Reads and decodes the file at `path`, or standard input for `-`.
pub fn read(path: &Path, kind: InputKind) -> Result<Source, InputError> {
    let name = name(path);
    match bytes(path, kind).map(|bytes| decode(&bytes, kind)) {
        Ok(Ok(text)) => Ok(Source { name, text }),
        Ok(Err(DecodeError::TooLarge)) => Err(InputError::TooLarge { name, kind }),
        Ok(Err(DecodeError::Invalid { encoding, before })) => {
            Err(InputError::NotText { name, line: before.matches('\n').count() + 1, encoding })
        }
        Err(source) => Err(InputError::Unreadable { name, source }),
    }
}

/// The name of `path` in messages.
pub fn name(path: &Path) -> String {
    if path.as_os_str() == STANDARD_INPUT { "standard input".to_owned() } else { path.display().to_string() }
}

/// The bytes for [`decode`] from the file at `path`, or from standard input for `-`.
pub fn bytes(path: &Path, kind: InputKind) -> io::Result<Vec<u8>> {
    if path.as_os_str() == STANDARD_INPUT {
        limited(io::stdin().lock(), kind)
    } else {
        limited(File::open(path)?, kind)
    }
}

/// Reads a file that bricklayer has written to a state folder.
pub fn state(path: &Path) -> io::Result<Vec<u8>> {
    let bytes = bytes(path, InputKind::State)?;
    if bytes.len() > InputKind::State.max_size() {
        let error = InputError::TooLarge { name: name(path), kind: InputKind::State };
        return Err(io::Error::other(format!("{error}; delete that file")));
    }
    Ok(bytes)
}

/// Reads at most one byte more than the limit. That is enough for [`decode`] to refuse a file, even an endless one.
pub fn limited(from: impl Read, kind: InputKind) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    from.take(kind.max_size() as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Converts the bytes of a file to text. Lines end with `\n`, except in a secret, whose line breaks are part of it.
pub fn decode(bytes: &[u8], kind: InputKind) -> Result<String, DecodeError> {
    if bytes.len() > kind.max_size() {
        return Err(DecodeError::TooLarge);
    }
    let decoded = match kind {
        InputKind::Secret => encoding::decode_secret(bytes),
        InputKind::Spec | InputKind::SavedPlan | InputKind::Configuration | InputKind::State => {
            encoding::decode(bytes).map(with_line_feeds)
        }
    };
    decoded
        .map_err(|InvalidBytes { encoding, before }| DecodeError::Invalid { encoding, before: with_line_feeds(before) })
}

/// YAML, XML and JSON all treat the line ends of Windows and of classic Mac OS as line feeds.
fn with_line_feeds(text: String) -> String {
    if text.contains('\r') { text.replace("\r\n", "\n").replace('\r', "\n") } else { text }
}

#[cfg(test)]
pub(crate) mod tests;
