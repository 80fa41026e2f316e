//! Paths in a volume, which can have any bytes.

use std::fmt::{self, Write};
use std::path::{Path, PathBuf};

use crate::system::files;

/// A path below the root of the volume. Its text has backslashes, control characters and invalid UTF-8 as `\xNN`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Names(pub Vec<Vec<u8>>);

impl Names {
    pub fn parse(text: &str) -> Self {
        let digit = |it: &u8| (0..).zip(b"0123456789abcdef").find(|(_, digit)| *digit == it).map(|it| it.0);
        let (mut bytes, mut rest) = (Vec::<u8>::new(), text.as_bytes());
        while let [first, after @ ..] = rest {
            if let [b'\\', b'x', high, low, after @ ..] = rest
                && let (Some(high), Some(low)) = (digit(high), digit(low))
            {
                bytes.push(high * 16 + low);
                rest = after;
            } else {
                bytes.push(*first);
                rest = after;
            }
        }
        Self(bytes.split(|it| *it == b'/').filter(|it| !it.is_empty()).map(<[u8]>::to_vec).collect())
    }

    pub fn child(&self, name: Vec<u8>) -> Self {
        Self(self.0.iter().cloned().chain([name]).collect())
    }

    /// The root is its own parent.
    pub fn parent(&self) -> Self {
        Self(self.0[..self.0.len().saturating_sub(1)].to_vec())
    }

    pub fn below(&self, folder: &Path) -> PathBuf {
        self.0.iter().fold(folder.to_owned(), |path, name| files::child(&path, name))
    }

    /// Whether each brick has its own version of this directory.
    pub fn is_internal(&self) -> bool {
        self.0.first().is_some_and(|top| {
            top == b".glusterfs" || top == b".trashcan" || top.starts_with(b".glusterfs-anonymous-inode-")
        })
    }

    /// Whether it has `.` or `..`, which could lead out of a brick.
    pub fn has_dots(&self) -> bool {
        self.0.iter().any(|it| it == b"." || it == b"..")
    }
}

fn is_printable(character: char) -> bool {
    if character.is_ascii() {
        return !character.is_ascii_control() && character != '\\';
    }
    // Only this function knows Unicode's categories. It escapes a combining character only at the start.
    format!(" {character}").escape_debug().count() == 2
}

impl fmt::Display for Names {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let escape =
            |f: &mut fmt::Formatter<'_>, bytes: &[u8]| bytes.iter().try_for_each(|it| write!(f, "\\x{it:02x}"));
        f.write_char('/')?;
        for chunk in self.0.join(&b'/').utf8_chunks() {
            for character in chunk.valid().chars() {
                if is_printable(character) {
                    f.write_char(character)?;
                } else {
                    escape(f, character.encode_utf8(&mut [0; 4]).as_bytes())?;
                }
            }
            escape(f, chunk.invalid())?;
        }
        Ok(())
    }
}
