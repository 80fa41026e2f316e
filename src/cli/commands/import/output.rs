//! Writes a new spec together with the files for its passwords: either all of them, or none.

use std::fs::{self, OpenOptions, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use crate::cli::CliError;
use crate::import::SecretFiles;

/// The folder for the passwords of a spec, relative to the spec: `db.secrets` for `clusters/db.yaml`.
pub(super) fn secrets_folder(spec: &Path) -> PathBuf {
    let mut name = spec.file_stem().unwrap_or(spec.as_os_str()).to_owned();
    name.push(".secrets");
    name.into()
}

/// Fails if the spec already exists, or the folder for its passwords.
pub(super) fn refuse_existing(spec: &Path) -> Result<(), CliError> {
    for path in [spec.to_owned(), spec.with_file_name(secrets_folder(spec))] {
        if path.symlink_metadata().is_ok() {
            return Err(already_exists(&path));
        }
    }
    Ok(())
}

fn already_exists(path: &Path) -> CliError {
    CliError::new(format!("{} already exists", path.display()))
        .hint("choose another name with `--out FILE`, or move the existing one")
}

/// Creates the spec and the files for its passwords. Returns the paths of these files.
pub(super) fn create(spec: &Path, text: &str, secrets: &SecretFiles) -> Result<Vec<String>, CliError> {
    let folder = spec.with_file_name(secrets.folder());
    let failed = |path: &Path, error: &io::Error| match error.kind() {
        ErrorKind::AlreadyExists | ErrorKind::DirectoryNotEmpty => already_exists(path),
        _ => CliError::new(format!("cannot create {}: {error}", path.display())),
    };
    // The folder gets its name only when everything in it is complete.
    let prepared = prepare(&folder, secrets).map_err(|error| failed(&folder, &error))?;
    // `create_new` never overwrites a file, even if another process creates it at the same time.
    let mut file = OpenOptions::new().write(true).create_new(true).open(spec).map_err(|error| failed(spec, &error))?;
    let written =
        file.write_all(text.as_bytes()).map_err(|error| failed(spec, &error)).and_then(|()| match &prepared {
            Some(prepared) => fs::rename(prepared.path(), &folder).map_err(|error| failed(&folder, &error)),
            None => Ok(()),
        });
    if let Err(error) = written {
        let _ = fs::remove_file(spec);
        return Err(error);
    }
    // The folder has another name now, so there is nothing to delete.
    drop(prepared.map(TempDir::keep));
    Ok(secrets.values().keys().map(|name| folder.join(name).display().to_string()).collect())
}

/// Writes all passwords to a temporary folder next to `folder`. `None` if there are none.
fn prepare(folder: &Path, secrets: &SecretFiles) -> io::Result<Option<TempDir>> {
    if secrets.values().is_empty() {
        return Ok(None);
    }
    let parent = folder.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let owner_only = Permissions::from_mode(0o700);
    let prepared = tempfile::Builder::new().prefix(".secrets-").permissions(owner_only).tempdir_in(parent)?;
    for (name, value) in secrets.values() {
        let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(prepared.path().join(name))?;
        file.write_all(value.as_bytes())?;
    }
    Ok(Some(prepared))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_in_files_that_only_their_owner_can_read() {
        let folder = tempfile::tempdir().unwrap();
        let spec = folder.path().join("db.yaml");
        let mut secrets = SecretFiles::new(secrets_folder(&spec));
        secrets.add("apc.password", "hunter2");
        let written = create(&spec, "text", &secrets).unwrap();
        let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
        let file = folder.path().join("db.secrets/apc.password");
        assert_eq!(written, [file.display().to_string()]);
        assert_eq!((fs::read_to_string(&file).unwrap().as_str(), mode(&file)), ("hunter2", 0o600));
        assert_eq!(mode(&folder.path().join("db.secrets")), 0o700);
        assert_eq!(folder.path().read_dir().unwrap().count(), 2, "no temporary folder remains");
    }

    #[test]
    fn if_one_file_exists_nothing_is_written() {
        let folder = tempfile::tempdir().unwrap();
        let spec = folder.path().join("db.yaml");
        let mut secrets = SecretFiles::new(secrets_folder(&spec));
        secrets.add("apc.password", "hunter2");
        fs::create_dir(folder.path().join("db.secrets")).unwrap();
        fs::write(folder.path().join("db.secrets/mine"), "").unwrap();
        assert!(refuse_existing(&spec).is_err());
        assert!(create(&spec, "text", &secrets).is_err());
        assert_eq!(folder.path().read_dir().unwrap().count(), 1);
    }
}
