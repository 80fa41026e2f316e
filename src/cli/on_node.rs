//! What differs for a bricklayer that runs on a node, with the spec that the node has stored.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::{fs, io};

use crate::desired::{Spec, SshSpec, Witness};
use crate::features::controls::program::{self, peer_address};
use crate::features::controls::state::Site;
use crate::model::{CONTROLS_FOLDER, DEFAULT_SPEC, VersionName};
use crate::transport::{FromNode, Login, Ssh};

/// The copy that users edit.
pub(super) static EDITED_SPEC: LazyLock<PathBuf> =
    LazyLock::new(|| Path::new(CONTROLS_FOLDER).join("spec").join(DEFAULT_SPEC));

/// `path`, or the spec of this node if `path` is the default and does not exist.
pub(super) fn or_own_spec(path: &Path) -> &Path {
    let is_missing = path.as_os_str() == DEFAULT_SPEC && path.symlink_metadata().is_err();
    // Only root can see whether the node has controls, or only stores the spec.
    let has_controls = || EDITED_SPEC.try_exists().unwrap_or(true) || Path::new(&program::path("site")).exists();
    if is_missing && has_controls() { &EDITED_SPEC } else { path }
}

/// Whether `file` is one of the specs that this machine stores as a node.
pub(super) fn has_spec(file: &Path) -> bool {
    let folder = Path::new(".").join(file.parent().unwrap_or(file));
    folder.starts_with(CONTROLS_FOLDER) || folder.canonicalize().is_ok_and(|it| it.starts_with(CONTROLS_FOLDER))
}

/// The spec that was last applied. Its path has the name of the version.
pub(super) fn applied_spec() -> io::Result<PathBuf> {
    Ok(fs::canonicalize(program::path("current"))?.join(DEFAULT_SPEC))
}

/// The version that a spec of this node is, or is a copy of. A file beside the edited copy can be of any age.
pub(super) fn base(file: &Path) -> Option<VersionName> {
    let of_folder = |file: &Path| file.parent()?.file_name()?.to_str()?.parse().ok();
    of_folder(file).or_else(|| of_folder(&applied_spec().ok().filter(|_| file.ends_with(DEFAULT_SPEC))?))
}

pub(super) fn site() -> io::Result<Site> {
    let text = fs::read_to_string(program::path("site")).unwrap_or_default();
    Site::read(&text)
        .ok_or_else(|| io::Error::other("this node has no key yet; run `bricklayer apply` on another computer"))
}

/// The login in the spec is that of an operator, so the nodes use their own.
pub(super) fn transport(spec: &Spec, Site { node, user, port }: Site) -> io::Result<FromNode> {
    let names = spec.nodes.keys().chain(&spec.absent.nodes);
    let addresses = names.map(|name| (name.clone(), peer_address(spec, name))).collect();
    let login = Login { sudo: user != "root", user: Some(user), port: Some(port), ..Login::default() };
    let [key, known_hosts] = ["key", "known_hosts"].map(program::path);
    let mut others = Ssh::new(login, addresses)?.also_using(&key, &program::key_comment(&node), &known_hosts)?;
    // The nodes store no key for the witness, but root can have one.
    if let Some(witness) = &spec.witness {
        let SshSpec { user, port, sudo, .. } = witness.login(&spec.transport);
        let login = Login { user, port, sudo, ..Login::default() };
        others = others.with_host(Witness::machine(), witness.host.to_string(), login);
    }
    Ok(FromNode { own: node, others })
}
