//! Prepares the state folder of a cluster, which contains its journal and, if it is simulated, its nodes.

use std::fs::{self, DirBuilder};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use crate::cli::{CliError, on_node};
use crate::features::controls::program::STATE;
use crate::input;
use crate::model::ClusterName;

/// The version of the folder's layout and of new lines in its journal. Folders without a version have form 1 or 2.
/// They need no migration, because bricklayer never reads the journal, and a simulated cluster has its own version.
const VERSION: u64 = 2;
const VERSION_FILE: &str = "format-version";

/// The state folder of `cluster`, whose spec is `file`.
pub(crate) fn path(state_dir: Option<&Path>, file: &Path, cluster: &ClusterName) -> PathBuf {
    root(state_dir, file).join(cluster.as_str())
}

/// The folder that has the state folders of the spec `file` and of those beside it.
pub(crate) fn root(state_dir: Option<&Path>, file: &Path) -> PathBuf {
    let next_to_spec = || file.parent().unwrap_or(Path::new("")).join(".bricklayer");
    let usual = || if on_node::has_spec(file) { PathBuf::from(STATE) } else { next_to_spec() };
    state_dir.map_or_else(usual, Path::to_owned)
}

/// Creates the folder, or checks that this user and this version of bricklayer can use it.
pub(crate) fn prepare(folder: &Path) -> Result<(), CliError> {
    create_private(folder)
        .and_then(|()| check_version(folder))
        .map_err(|error| CliError::new(format!("cannot use the folder {} for the state: {error}", folder.display())))
}

/// Creates a folder that only its owner can read. An existing folder must belong to this user and must not be writable
/// for others, who could place links in it that redirect our writes.
pub(crate) fn create_private(folder: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    let metadata = fs::symlink_metadata(folder)?;
    let problem = if !metadata.is_dir() {
        "it is not a folder"
    } else if metadata.uid() != rustix::process::geteuid().as_raw() {
        "it belongs to another user"
    } else if metadata.mode() & 0o022 != 0 {
        "other users can write to it"
    } else {
        return Ok(());
    };
    Err(io::Error::other(format!("{problem}; remove it, or choose another folder with `--state-dir`")))
}

fn check_version(folder: &Path) -> io::Result<()> {
    let text = match input::state(&folder.join(VERSION_FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            // `plan` and `status` must also work on a disk that is full or read-only.
            let _ = write_version(folder);
            return Ok(());
        }
        bytes => String::from_utf8_lossy(&bytes?).into_owned(),
    };
    let problem = match text.trim().parse::<u64>() {
        Ok(..=VERSION) => return Ok(()),
        Ok(newer) => format!(
            "it has format version {newer}, and this bricklayer reads up to version {VERSION}; upgrade bricklayer"
        ),
        Err(_) => format!("its file `{VERSION_FILE}` does not contain a number; delete that file"),
    };
    Err(io::Error::other(format!("{problem}, or choose another folder with `--state-dir`")))
}

/// The file appears complete or not at all, because another run can read it at any time.
fn write_version(folder: &Path) -> io::Result<()> {
    let mut file = NamedTempFile::new_in(folder)?;
    writeln!(file, "{VERSION}")?;
    file.as_file().sync_data()?;
    file.persist_noclobber(folder.join(VERSION_FILE))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn the_state_is_stored_next_to_the_spec_unless_state_dir_is_set() {
        let name = ClusterName::new("c1").unwrap();
        assert_eq!(path(None, Path::new("specs/a.yaml"), &name), Path::new("specs/.bricklayer/c1"));
        assert_eq!(path(Some(Path::new("/var/lib/b")), Path::new("a.yaml"), &name), Path::new("/var/lib/b/c1"));
    }

    #[test]
    fn a_state_folder_that_other_users_can_change_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let (state, link) = (folder.path().join("state"), folder.path().join("link"));
        create_private(&state).unwrap();
        assert_eq!(fs::metadata(&state).unwrap().mode() & 0o777, 0o700);
        std::os::unix::fs::symlink(&state, &link).unwrap();
        fs::set_permissions(&state, fs::Permissions::from_mode(0o777)).unwrap();
        for (folder, problem) in [(&state, "other users can write to it"), (&link, "it is not a folder")] {
            assert!(create_private(folder).unwrap_err().to_string().starts_with(problem));
        }
    }

    #[test]
    fn a_new_folder_gets_the_version_and_a_damaged_version_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let state = folder.path().join("state");
        prepare(&state).unwrap();
        assert_eq!(fs::read_to_string(state.join(VERSION_FILE)).unwrap(), "2\n");
        fs::write(state.join(VERSION_FILE), "").unwrap();
        assert!(prepare(&state).unwrap_err().to_string().contains("does not contain a number"));
    }
}
