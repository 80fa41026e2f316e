//! The files of an NFS server on each node.

use std::cmp::Reverse;
use std::net::{IpAddr, Ipv6Addr};

use sha2::{Digest, Sha256};

use crate::desired::generated_files::SingleServer;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles, generated};
use crate::desired::resources::nfs::{CHECK_FILE, NOBODY, Nfs, NfsExport, UNIT};
use crate::desired::resources::nfs_client::NfsClient;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Cidr, Resource, Spec};
use crate::model::{AbsPath, ServiceName, ShareName, SharePath};
use crate::tools::node::runtime::launcher;

const FOLDER: &str = "/etc/bricklayer/nfs";
/// Only the check reads it, so a saved plan need not have it.
pub(crate) const ADDRESSES_FILE: &str = "/etc/bricklayer/nfs/addresses";

pub(super) fn files(spec: &Spec, entry: &ServiceResource<'_>, nfs: &Nfs) -> ProgramFiles {
    let mut mounts = entry.service.mounts(&spec.mounts).map(|(_, mount)| &mount.path);
    let Some(mount) = mounts.find(|it| nfs.exports.values().any(|export| export.path.is_in(it.as_str()))) else {
        return ProgramFiles::new();
    };
    let state = format!("{mount}/.bricklayer-nfs");
    let paths = nfs.exports.values().map(|export| unit_word(&export.path)).collect::<Vec<_>>().join(" ");
    let owners: String = nfs.exports.values().filter_map(|export| give_to_user(spec, export)).collect();
    let addresses: String = entry.service_addresses().flat_map(|it| [it.to_string(), "\n".to_owned()]).collect();
    let server = format!("{}.{}", entry.service_name, spec.cluster);
    // Ganesha can only reload the clients of an export. The unit has the paths, and `names` the rest.
    let names: String = nfs.exports.keys().flat_map(|name| [name.as_str(), "\n"]).collect();
    let exports: String = nfs.exports.iter().map(|(name, it)| export(spec, name, it)).collect();
    let needs_restart = |text: String| ProgramFile::of_text(text, OnChange::Restart);
    generated([
        (
            format!("/etc/systemd/system/{UNIT}.service"),
            needs_restart(format!(include_str!("nfs.service"), state = state, paths = paths, owners = owners)),
        ),
        (
            format!("{FOLDER}/ganesha.conf"),
            needs_restart(format!(include_str!("ganesha.conf"), state = state, server = server)),
        ),
        (format!("{FOLDER}/names"), needs_restart(names)),
        (format!("{FOLDER}/exports.conf"), ProgramFile::of_text(exports, OnChange::Reload)),
        (ADDRESSES_FILE.to_owned(), ProgramFile::of_text(addresses, OnChange::Nothing)),
        (CHECK_FILE.to_owned(), ProgramFile::of_script(launcher!("nfs"))),
    ])
}

pub(in crate::features) fn single_server(spec: &Spec, service: &ServiceName) -> SingleServer {
    SingleServer {
        is_resource: |it| matches!(it, Resource::Nfs(_)),
        owner: (format!("{FOLDER}/ganesha.conf"), format!("Server_Owner = \"{service}.{}\";", spec.cluster)),
        paths: vec![format!("/etc/systemd/system/{UNIT}.service"), CHECK_FILE.to_owned(), FOLDER.to_owned()],
    }
}

/// File handles contain this id, so it must never change. Ganesha keeps 0 for the root.
pub(super) fn export_id(name: &ShareName) -> u16 {
    let digest = Sha256::digest(name.as_str());
    u16::from_be_bytes([digest[0], digest[1]]).clamp(1, u16::MAX - 1)
}

/// A plain path has no quotes, because a changed unit would restart the server.
fn unit_word(path: &SharePath) -> String {
    if AbsPath::new(path.as_str()).is_ok() {
        path.to_string()
    } else {
        format!("\"{}\"", path.as_str().replace('$', "$$"))
    }
}

/// The uid and the gid of the export's `user`.
pub(super) fn user_ids(spec: &Spec, export: &NfsExport) -> Option<(u32, u32)> {
    let user = export.user.as_ref()?;
    let declared = spec.accounts.get(user).and_then(|account| account.uid.zip(account.group_id()));
    declared.or((user.as_str() == NOBODY).then_some((65534, 65534)))
}

/// A directory that has files or another owner keeps its owner.
fn give_to_user(spec: &Spec, export: &NfsExport) -> Option<String> {
    let ((uid, gid), path) = (user_ids(spec, export)?, unit_word(&export.path));
    Some(format!("ExecStartPre=find {path} -maxdepth 0 -empty -uid 0 -gid 0 -exec chown {uid}:{gid} {{}} +\n"))
}

/// The client as Ganesha reads it. Its parser rejects the prefix length 0, and those with three digits. `None` if that
/// leaves too many addresses to list.
pub(super) fn client_list(client: NfsClient) -> Option<String> {
    let NfsClient::Network(Cidr { address, prefix: Some(prefix) }) = client else { return Some(client.to_string()) };
    match (address, prefix) {
        (IpAddr::V4(_), 0) => Some("0.0.0.0/1, 128.0.0.0/1".to_owned()),
        (IpAddr::V6(_), 0) => Some("::/1, 8000::/1".to_owned()),
        (IpAddr::V6(_), 100..120) => None,
        (IpAddr::V6(first), 120..) => {
            let all = (0..1_u128 << (128 - prefix)).map(|it| Ipv6Addr::from_bits(first.to_bits() | it).to_string());
            Some(all.collect::<Vec<_>>().join(", "))
        }
        _ => Some(client.to_string()),
    }
}

/// Ganesha uses the first block that matches a client. The last one is for the check.
fn export(spec: &Spec, name: &ShareName, export: &NfsExport) -> String {
    let lists = [(&export.root, "RW; Squash = No_Root_Squash"), (&export.write, "RW"), (&export.read, "RO")];
    let mut clients: Vec<_> =
        lists.into_iter().flat_map(|(all, access)| all.iter().map(move |it| (*it, access))).collect();
    clients.sort_by_key(|(client, _)| match client {
        NfsClient::Network(Cidr { prefix, .. }) => Reverse(Some(prefix.unwrap_or(u8::MAX))),
        NfsClient::Any => Reverse(None),
    });
    let clients = clients.into_iter().filter_map(|(client, access)| Some((client_list(client)?, access)));
    let blocks = clients
        .chain([("127.0.0.1".to_owned(), "MDONLY_RO")])
        .map(|(client, access)| format!("  CLIENT {{ Clients = {client}; Protocols = 4; Access_Type = {access}; }}\n"));
    let squash = user_ids(spec, export)
        .map(|(uid, gid)| format!("  Squash = All_Squash;\n  Anonymous_Uid = {uid};\n  Anonymous_Gid = {gid};\n"));
    let ports = export.unprivileged_ports.then(|| "  PrivilegedPort = false;\n".to_owned());
    format!(
        "EXPORT {{\n  Export_Id = {};\n  Pseudo = \"/{name}\";\n  Path = \"{}\";\n  FSAL {{ Name = VFS; }}\n{}}}\n",
        export_id(name),
        export.path,
        squash.into_iter().chain(ports).chain(blocks).collect::<String>()
    )
}
