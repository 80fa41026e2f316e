//! The files of an NFS server on each node.

use std::cmp::Reverse;

use sha2::{Digest, Sha256};

use crate::desired::Spec;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles, generated};
use crate::desired::resources::nfs::{CHECK_FILE, Nfs, NfsExport, UNIT};
use crate::desired::rules::services::ServiceResource;
use crate::model::ShareName;
use crate::tools::node::runtime::launcher;

const FOLDER: &str = "/etc/bricklayer/nfs";

pub(super) fn files(spec: &Spec, entry: &ServiceResource<'_>, nfs: &Nfs) -> ProgramFiles {
    let mut mounts = entry.service.mounts(&spec.mounts).map(|(_, mount)| &mount.path);
    let Some(mount) = mounts.find(|it| nfs.exports.values().any(|export| it.contains(&export.path))) else {
        return ProgramFiles::new();
    };
    let state = format!("{mount}/.bricklayer-nfs");
    let paths = nfs.exports.values().map(|export| export.path.as_str()).collect::<Vec<_>>().join(" ");
    let server = format!("{}.{}", entry.service_name, spec.cluster);
    // Ganesha can only reload the clients of an export. The unit has the paths, and `names` the rest.
    let names: String = nfs.exports.keys().flat_map(|name| [name.as_str(), "\n"]).collect();
    let exports: String = nfs.exports.iter().map(|(name, it)| export(name, it)).collect();
    let needs_restart = |text: String| ProgramFile::of_text(text, OnChange::Restart);
    generated([
        (
            format!("/etc/systemd/system/{UNIT}.service"),
            needs_restart(format!(include_str!("nfs.service"), state = state, paths = paths)),
        ),
        (
            format!("{FOLDER}/ganesha.conf"),
            needs_restart(format!(include_str!("ganesha.conf"), state = state, server = server)),
        ),
        (format!("{FOLDER}/names"), needs_restart(names)),
        (format!("{FOLDER}/exports.conf"), ProgramFile::of_text(exports, OnChange::Reload)),
        (CHECK_FILE.to_owned(), ProgramFile::of_script(launcher!("nfs"))),
    ])
}

/// File handles contain this id, so it must never change. Ganesha keeps 0 for the root.
pub(super) fn export_id(name: &ShareName) -> u16 {
    let digest = Sha256::digest(name.as_str());
    u16::from_be_bytes([digest[0], digest[1]]).clamp(1, u16::MAX - 1)
}

/// Ganesha uses the first block that matches a client. The last one is for the check.
fn export(name: &ShareName, export: &NfsExport) -> String {
    let lists = [(&export.root, "RW; Squash = No_Root_Squash"), (&export.write, "RW"), (&export.read, "RO")];
    let mut clients: Vec<_> =
        lists.into_iter().flat_map(|(all, access)| all.iter().map(move |it| (*it, access))).collect();
    clients.sort_by_key(|(client, _)| Reverse(client.prefix.unwrap_or(u8::MAX)));
    let clients = clients.into_iter().map(|(client, access)| (String::from(client), access));
    let blocks = clients
        .chain([("127.0.0.1".to_owned(), "MDONLY_RO")])
        .map(|(client, access)| format!("  CLIENT {{ Clients = {client}; Protocols = 4; Access_Type = {access}; }}\n"));
    format!(
        "EXPORT {{\n  Export_Id = {};\n  Pseudo = \"/{name}\";\n  Path = \"{}\";\n  FSAL {{ Name = VFS; }}\n{}}}\n",
        export_id(name),
        export.path,
        blocks.collect::<String>()
    )
}
