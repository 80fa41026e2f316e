//! Writes a version of a spec that the nodes have stored to this computer.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use super::CliError;
use crate::desired::resources::application::{EMPTY_MARK, MODE_MARKS, is_executable};
use crate::desired::{self, Spec, TransportSpec};
use crate::model::{KEPT_SECRETS, SecretRef, StoredFiles};
use crate::spec::{self, SpecFolder};
use crate::transport::{read_secret, stand_in};

/// A stored spec and its secrets, for a folder of this computer.
pub(super) struct Checkout {
    pub(super) spec: Spec,
    /// The path and the text of each file that is new or different. The spec is last, so that it is never incomplete.
    files: Vec<(PathBuf, Vec<u8>)>,
    /// The files that a Compose application reads here, and that the stored one lacks.
    surplus: Vec<PathBuf>,
    /// The secrets that neither the stored version nor this computer has.
    pub(super) missing: Vec<SecretRef>,
    file: PathBuf,
}

/// Reads the `text` of a spec with the Compose files in `stored`.
pub(super) fn parse(text: &str, stored: &StoredFiles) -> Result<Spec, CliError> {
    spec::in_folder("the stored spec", text.into(), SpecFolder::Stored(stored)).spec.ok_or_else(|| {
        if !stored.removed().is_empty() {
            let paths: Vec<String> = stored.removed().iter().map(|it| it.display().to_string()).collect();
            return CliError::new(format!("this version needs files that are no longer stored: {}", paths.join(", ")))
                .hint("create them beside the spec, and try again");
        }
        CliError::new("this bricklayer cannot read the stored spec")
            .hint("use the version that has stored it, or a later one")
    })
}

impl Checkout {
    /// The spec goes to `file`. `transport` returns the entry that replaces the stored one, if this operator needs another.
    pub(super) fn new(
        stored: &StoredFiles,
        file: &Path,
        transport: impl FnOnce(&Spec) -> Option<String>,
    ) -> Result<Self, CliError> {
        let original = parse(stored.spec(), stored)?;
        // The entry of a spec that is one flow map, or that has an anchor, cannot be replaced.
        let adapted =
            transport(&original).and_then(|entry| parse(&original.written.0.with_transport(&entry), stored).ok());
        let spec = adapted.or(Some(original).filter(|it| it.transport != TransportSpec::Local));
        let spec = spec
            .ok_or_else(|| CliError::new("the stored spec has `transport: local`, and would change this computer"))?;
        let mut secrets: Vec<&SecretRef> = desired::secrets(&spec).into_iter().map(|it| it.reference).collect();
        secrets.sort_by_key(|it| it.stored_path());
        secrets.dedup_by_key(|it| it.stored_path());
        let (folder, mut files, mut missing) = (file.with_file_name(""), Vec::new(), Vec::new());
        for secret in secrets {
            if stored.removed().contains(&secret.stored_path()) {
                missing.extend(read_secret(secret, &folder).is_err().then(|| secret.clone()));
                continue;
            }
            let text =
                stored.secret(secret).ok_or_else(|| CliError::new(format!("the stored spec lacks the {secret}")))?;
            if read_secret(secret, &folder).as_deref() != Ok(text) {
                files.push((folder.join(secret.stored_path()), text.into()));
            }
        }
        let sources = spec.source_files();
        files.extend(
            sources
                .iter()
                .filter(|(path, _)| !path.starts_with(MODE_MARKS))
                .map(|(path, bytes)| (folder.join(path), bytes.to_vec())),
        );
        files.push((file.to_owned(), spec.written.0.whole().into()));
        let local = spec::in_folder("", spec.written.0.whole().into(), SpecFolder::of(file)).spec;
        let local = local.map(|it| it.source_files()).unwrap_or_default();
        let other_mode = local.keys().filter(|it| is_executable(&local, it) != is_executable(&sources, it));
        let other_mode: BTreeSet<PathBuf> = other_mode.map(|it| folder.join(it)).collect();
        files.retain(|(path, bytes)| fs::read(path).ok().as_ref() != Some(bytes) || other_mode.contains(path));
        files.retain(|(path, _)| !(path.ends_with(EMPTY_MARK) && path.with_file_name("").is_dir()));
        let is_unused = |folder: &&Path| !sources.keys().any(|it| it.starts_with(folder));
        let surplus = local.keys().filter(|it| !sources.contains_key(*it));
        let surplus =
            surplus.map(|it| it.parent().filter(|_| it.ends_with(EMPTY_MARK)).filter(is_unused).unwrap_or(it));
        let surplus = surplus.map(|it| folder.join(it)).filter(|it| it.exists()).collect();
        Ok(Self { spec, files, surplus, missing, file: file.to_owned() })
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &Path> {
        self.files.iter().map(|(path, _)| path.as_path())
    }

    /// The files that exist with another text.
    pub(super) fn replaced(&self) -> impl Iterator<Item = &Path> {
        self.paths().filter(|path| path.symlink_metadata().is_ok()).chain(self.surplus.iter().map(PathBuf::as_path))
    }

    /// A sentence for each secret that is not where the spec says.
    pub(super) fn kept_secrets(&self) -> BTreeSet<String> {
        let folder = self.file.with_file_name("");
        let sentence =
            |it| Some(format!("{} takes the place of the {it}", folder.join(stand_in(it, &folder)?).display()));
        let copies = self.spec.source_files().into_keys().filter(|it| it.starts_with(KEPT_SECRETS));
        let copies = copies.map(|it| folder.join(it.iter().take(2).collect::<PathBuf>()));
        let copies = copies.map(|it| format!("{} takes the place of the folder of a Compose file", it.display()));
        desired::secrets(&self.spec).into_iter().filter_map(|it| sentence(it.reference)).chain(copies).collect()
    }

    /// Writes the files. Returns the new names of those that it has replaced.
    pub(super) fn write(&self) -> Result<Vec<PathBuf>, CliError> {
        let failed = |path: &Path, error| CliError::new(format!("cannot write {}: {error}", path.display()));
        let moved = self.surplus.iter().map(|path| move_aside(path).map_err(|error| failed(path, error)));
        let (folder, sources) = (self.file.with_file_name(""), self.spec.source_files());
        let mode = |path: &Path| match path.strip_prefix(&folder) {
            _ if path == self.file => 0o644,
            Ok(stored) if is_executable(&sources, stored) => 0o700,
            _ => 0o600,
        };
        let written =
            self.files.iter().map(|(path, bytes)| write(path, bytes, mode(path)).map_err(|error| failed(path, error)));
        moved.chain(written).filter_map(Result::transpose).collect()
    }
}

fn write(path: &Path, bytes: &[u8], mode: u32) -> io::Result<Option<PathBuf>> {
    let folder = path.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    let mut file = NamedTempFile::new_in(folder)?;
    file.write_all(bytes)?;
    file.as_file().set_permissions(Permissions::from_mode(mode))?;
    file.as_file().sync_all()?;
    let earlier = move_aside(path)?;
    file.persist_noclobber(path)?;
    Ok(earlier)
}

/// Returns the new name of the file, if it exists.
fn move_aside(path: &Path) -> io::Result<Option<PathBuf>> {
    let numbered = (1..u32::MAX).map(|number| PathBuf::from(format!("{}.~{number}~", path.display())));
    let earlier =
        path.symlink_metadata().ok().and_then(|_| numbered.into_iter().find(|it| it.symlink_metadata().is_err()));
    if let Some(earlier) = &earlier {
        fs::rename(path, earlier)?;
    }
    Ok(earlier)
}
