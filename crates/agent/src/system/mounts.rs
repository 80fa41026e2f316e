//! Reads the table of mounts. Unlike a `stat`, that works while the storage stalls or fails.

use std::ffi::OsString;
use std::fmt::Display;
use std::fs;
use std::os::unix::ffi::OsStringExt;
use std::path::{Component, Path, PathBuf};

pub const GLUSTERFS: &str = "fuse.glusterfs";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mount {
    pub id: u64,
    /// The major and the minor number.
    pub device: (u32, u32),
    /// The folder of the file system that is mounted.
    pub root: PathBuf,
    pub path: PathBuf,
    pub kind: String,
    pub source: PathBuf,
    /// Those of the file system, with commas between them.
    pub options: String,
}

/// The mounts of this process, from the oldest on.
pub fn all() -> Vec<Mount> {
    of_process("self")
}

/// Empty if the process has ended.
pub fn of_process(process: impl Display) -> Vec<Mount> {
    fs::read(format!("/proc/{process}/mountinfo"))
        .unwrap_or_default()
        .split(|it| *it == b'\n')
        .filter_map(parse)
        .collect()
}

fn parse(line: &[u8]) -> Option<Mount> {
    let fields: Vec<&[u8]> = line.split(|it| *it == b' ').collect();
    let [id, _, device, root, path, .., kind, source, options] = fields[..] else { return None };
    let text = String::from_utf8_lossy;
    let device = text(device).split_once(':').and_then(|it| Some((it.0.parse().ok()?, it.1.parse().ok()?)))?;
    let (kind, options) = (text(kind).into_owned(), text(options).into_owned());
    let [root, path, source] = [root, path, source].map(unescape);
    Some(Mount { id: text(id).parse().ok()?, device, root, path, kind, source, options })
}

/// A backslash precedes the three octal digits of a byte.
fn unescape(text: &[u8]) -> PathBuf {
    let mut parts = text.split(|it| *it == b'\\');
    let mut bytes = parts.next().unwrap_or_default().to_vec();
    for (digits, rest) in parts.filter_map(|it| it.split_at_checked(3)) {
        bytes.push(digits.iter().fold(0, |byte, digit| byte << 3 | (digit & 7)));
        bytes.extend(rest);
    }
    OsString::from_vec(bytes).into()
}

pub fn is_mounted(path: &Path) -> bool {
    all().iter().any(|it| it.path == path)
}

pub fn has_volume_at(path: &Path) -> bool {
    all().iter().any(|it| it.path == path && it.kind == GLUSTERFS)
}

/// The mount that has this path, which must not lead through a symbolic link.
pub fn containing(path: &Path) -> Option<Mount> {
    all().into_iter().filter(|it| path.starts_with(&it.path)).max_by_key(|it| it.path.as_os_str().len())
}

/// The path as the table has it. It need not exist, and a mount on it is not asked, because that may hang.
pub fn resolve(path: &Path) -> PathBuf {
    let mounted: Vec<PathBuf> = all().into_iter().map(|it| it.path).collect();
    let (mut resolved, mut rest) = (PathBuf::from("/"), path.to_owned());
    // This also ends a loop of links.
    for _ in 0..4096 {
        let mut parts = rest.components();
        let Some(first) = parts.next() else { break };
        let mut after = parts.as_path().to_owned();
        if first == Component::ParentDir {
            resolved.pop();
        } else if first != Component::CurDir {
            resolved.push(first);
            if !mounted.contains(&resolved)
                && let Ok(target) = fs::read_link(&resolved)
            {
                resolved.pop();
                after = target.join(after);
            }
        }
        rest = after;
    }
    resolved
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_may_have_spaces_and_backslashes() {
        let mount =
            parse(br"36 35 0:52 / /srv/my\040files\134x rw shared:1 master:2 - fuse.glusterfs a:/v rw,acl").unwrap();
        assert_eq!((mount.id, mount.device, &*mount.path), (36, (0, 52), Path::new(r"/srv/my files\x")));
        assert_eq!((&*mount.kind, &*mount.source, &*mount.options), (GLUSTERFS, Path::new("a:/v"), "rw,acl"));
    }

    #[test]
    fn a_path_is_resolved_as_far_as_it_exists() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        std::os::unix::fs::symlink("real/deep", root.join("relative")).unwrap();
        std::os::unix::fs::symlink(root.join("relative"), root.join("absolute")).unwrap();
        assert_eq!(resolve(&root.join("absolute/../new/")).as_os_str(), root.join("real/new"));
    }
}
