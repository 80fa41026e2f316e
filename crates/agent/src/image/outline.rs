//! Keeps copies of a few small files beside the image, such as the version and the identifier of a database.
//!
//! bricklayer reads them from the bricks, so it knows the database also while no node has the image mounted.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::io::{Read, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use glob::Pattern;
use rustix::fs::OFlags;
use rustix::io::Errno;

use super::places::Places;
use super::{client, header};
use crate::error::{Outcome, Result};
use crate::system::{files, mounts};

const MOST_BYTES: u64 = 1 << 16;

/// For each image that a service has mounted on this node.
pub fn update_all() -> Result<()> {
    for name in files::names("/run/bricklayer")? {
        let Some(places) = String::from_utf8_lossy(&name).strip_prefix("image-").map(Places::of_service) else {
            continue;
        };
        if let Some(root) = places.mounted_root().filter(|_| mounts::is_mounted(&places.sharded())) {
            update(&places, &root)?;
        }
    }
    Ok(())
}

pub fn update(places: &Places, root: &Path) -> Result<()> {
    let copies = places.beside_disk("outline");
    let _lock = files::lock(&places.run.join("outline.lock"))?;
    for pattern in header::read(places)?.outline {
        let names = matches(root, &pattern)?;
        for name in &names {
            update_copy(&root.join(name), &copies.join(name))?;
        }
        for name in matches(&copies, &pattern)?.difference(&names) {
            files::remove(copies.join(name))?;
        }
    }
    Ok(())
}

/// Returns relative paths. `glob::glob` would take an I/O error for a missing file, whose copy would then be removed.
fn matches(root: &Path, pattern: &str) -> Result<BTreeSet<PathBuf>> {
    let mut found = BTreeSet::from([PathBuf::new()]);
    for part in pattern.split('/').filter(|it| !matches!(*it, "" | ".")) {
        let wildcard = Pattern::new(part).ok().filter(|_| part.contains(['*', '?', '[']));
        for folder in std::mem::take(&mut found) {
            let names = match &wildcard {
                Some(_) => files::names(root.join(&folder))?,
                None => vec![part.into()],
            };
            let is_match =
                |name: &&Vec<u8>| wildcard.as_ref().is_none_or(|it| it.matches(&String::from_utf8_lossy(name)));
            for name in names.iter().filter(is_match).map(|name| files::child(&folder, name)) {
                let path = root.join(&name);
                let status = fs::metadata(&path).at(path).unless(&[Errno::NOENT, Errno::NOTDIR, Errno::LOOP])?;
                found.extend(status.map(|_| name));
            }
        }
    }
    Ok(found)
}

/// The copy gets the owner and the mode of what was read, because the service can redirect the path with a link.
fn update_copy(original: &Path, copy: &Path) -> Result<()> {
    let source = files::open(original, OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY)?;
    let (status, mut data) = (source.metadata().at(original)?, Vec::new());
    if !status.is_file() {
        return Ok(());
    }
    source.take(MOST_BYTES).read_to_end(&mut data).at(original)?;
    if fs::read(copy).at(copy).unless(&[Errno::NOENT])?.as_ref() == Some(&data) {
        return Ok(());
    }
    copy.parent().map_or(Ok(()), files::make_folder)?;
    let mut target = files::open(copy, OFlags::WRONLY | OFlags::CREATE)?;
    let mut fill = || {
        fchown(&target, Some(status.uid()), Some(status.gid()))?;
        target.set_permissions(Permissions::from_mode(status.mode() & 0o600))?;
        target.write_all(&data)?;
        target.set_len(data.len() as u64)?;
        client::sync(&target)
    };
    fill().at(copy)
}
