//! The files of a Samba server on each node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde_json::json;
use sha2::{Digest, Sha256};

use super::settings::{self, Settings, lines};
use super::shares::{self, STATE, is_private, users};
use crate::desired::generated_files::SingleServer;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles, generated};
use crate::desired::resources::samba::{CHECK_FILE, PREPARE_FILE, Samba, SambaShare, UNIT};
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec};
use crate::model::{AbsPath, AccountName, ServiceName};
use crate::tools::node::runtime::launcher;

const FOLDER: &str = "/etc/bricklayer/samba";
/// With these settings, a login of the check could be refused for good reasons, or would have side effects.
const UNCHECKED: [&str; 10] = [
    "available",
    "deny hosts",
    "exec",
    "hosts deny",
    "invalid users",
    "max connections",
    "postexec",
    "preexec",
    "root postexec",
    "root preexec",
];

/// A change of the unit or of `smb.conf` restarts each deployed server, so new defaults belong in `shares.conf`.
pub(super) fn files(spec: &Spec, entry: &ServiceResource<'_>, samba: &Samba) -> ProgramFiles {
    let (service, store) = (entry.service_name, store(spec, entry, samba));
    let texts = [
        (format!("/etc/systemd/system/{UNIT}.service"), include_str!("samba.service").to_owned(), OnChange::Restart),
        (format!("{FOLDER}/smb.conf"), global(service, samba), OnChange::Restart),
        (format!("{FOLDER}/shares.conf"), shares::text(spec, samba, store), OnChange::Reload),
        (format!("{FOLDER}/objects"), objects(service, samba), OnChange::Reload),
        (format!("{FOLDER}/server.json"), server(spec, entry, samba, store), OnChange::Reload),
    ];
    let texts = texts.into_iter().map(|(path, text, on_change)| (path, ProgramFile::of_text(text, on_change)));
    let passwords = samba.users.iter().map(|(name, user)| {
        (format!("{FOLDER}/passwords/{name}"), ProgramFile::of_secret(&user.password, OnChange::Reload))
    });
    generated(texts.chain(passwords).chain([(PREPARE_FILE.to_owned(), ProgramFile::of_script(launcher!("samba")))]))
}

pub(in crate::features) fn single_server(service: &ServiceName) -> SingleServer {
    let unit = format!("/etc/systemd/system/{UNIT}.service");
    SingleServer {
        is_resource: |it| matches!(it, Resource::Samba(_)),
        owner: (format!("{FOLDER}/objects"), sid(service)),
        paths: vec![unit, PREPARE_FILE.to_owned(), CHECK_FILE.to_owned(), FOLDER.to_owned()],
    }
}

/// The mount with the passwords: the first one of the service that has a share.
fn store<'a>(spec: &'a Spec, entry: &ServiceResource<'a>, samba: &Samba) -> Option<&'a AbsPath> {
    let mount_of = |share: &SambaShare| entry.mount_with(spec, &share.path.plain_part()?);
    let shared: BTreeSet<_> = samba.shares.values().filter_map(mount_of).map(|(name, _)| name).collect();
    entry.service.mounts(&spec.mounts).find(|(name, _)| shared.contains(name)).map(|(_, mount)| &mount.path)
}

fn group(samba: &Samba) -> &str {
    samba.group.as_ref().map_or("users", AccountName::as_str)
}

/// A later line overrides an earlier one.
fn global(service: &ServiceName, samba: &Samba) -> String {
    format!(
        "{}netbios name = {:.15}\nforce group = {}\n{}include = {FOLDER}/shares.conf\n",
        include_str!("smb.conf"),
        service.as_str().to_ascii_uppercase(),
        group(samba),
        lines(&samba.settings)
    )
}

fn sid(service: &ServiceName) -> String {
    let digest = Sha256::digest(service.as_str());
    let [a, b, c] = [0, 1, 2].map(|index| u32::from_be_bytes(digest.as_chunks().0[index]));
    format!("sid S-1-5-21-{a}-{b}-{c}\n")
}

fn objects(service: &ServiceName, samba: &Samba) -> String {
    let users = samba.users.keys().map(|name| format!("user {name}\n"));
    let common = samba.shares.iter().filter(|(name, share)| !is_private(name, share));
    let shares = common.map(|(_, share)| format!("directory {} {}\n", share.path, group(samba)));
    std::iter::once(sid(service)).chain(users).chain(shares).collect()
}

/// A service without an address is reached at that of the service that it follows.
fn addresses(spec: &Spec, entry: &ServiceResource<'_>) -> Vec<IpAddr> {
    let chain = std::iter::successors(Some(entry.service), |it| spec.services.get(it.with.as_ref()?));
    let first = chain.take(spec.services.len()).find(|it| it.addresses().next().is_some());
    first.into_iter().flat_map(|it| it.addresses().map(|it| it.address)).collect()
}

fn server(spec: &Spec, entry: &ServiceResource<'_>, samba: &Samba, store: Option<&AbsPath>) -> String {
    let has = |settings: &Settings, names: &[&str]| settings::value(settings, names).is_some();
    let applies = |share: &SambaShare, names: &[&str]| has(&share.settings, names) || has(&samba.settings, names);
    let mut private: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (_, share) in samba.shares.iter().filter(|(name, share)| is_private(name, share)) {
        private.entry(share.path.as_str()).or_default().extend(users(spec, samba, share));
    }
    let checked = samba.shares.iter().filter(|(_, share)| !applies(share, &UNCHECKED)).map(|(name, share)| {
        json!({
            // Samba reads several spaces as one.
            "name": name.as_str().split(' ').filter(|it| !it.is_empty()).collect::<Vec<_>>().join(" "),
            "path": share.path,
            "users": if share.guests.is_some() { [""].into() } else { users(spec, samba, share) },
        })
    });
    let mut synced: BTreeMap<&str, bool> = BTreeMap::new();
    for share in samba.shares.values() {
        let chosen =
            [&share.settings, &samba.settings].into_iter().find_map(|it| settings::value(it, &["sync always"]));
        *synced.entry(share.path.as_str()).or_default() |=
            chosen.is_none_or(|it| settings::is_yes(&settings::canonical(it)));
    }
    let server = json!({
        "synced": synced,
        "store": store.map(|mount| format!("{mount}/{STATE}/smbpasswd")),
        "private": private,
        "addresses": addresses(spec, entry),
        // `hosts allow` always admits the loopback address.
        "filtersHosts": samba.shares.values().any(|share| applies(share, &["hosts allow", "allow hosts"])),
        "shares": checked.collect::<Vec<_>>(),
    });
    format!("{server}\n")
}
