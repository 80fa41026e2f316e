//! The files of a Samba server on each node.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest, Sha256};

use crate::desired::Spec;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles, generated};
use crate::desired::resources::samba::{Samba, SambaShare, UNIT};
use crate::model::{AccountName, ServiceName, ShareName};

const FOLDER: &str = "/etc/bricklayer/samba";

pub(super) fn files(spec: &Spec, service: &ServiceName, samba: &Samba) -> ProgramFiles {
    let shares: String = samba.shares.iter().map(|(name, it)| share(spec, samba, name, it)).collect();
    let texts = [
        (format!("/etc/systemd/system/{UNIT}.service"), include_str!("samba.service").to_owned(), OnChange::Restart),
        (format!("{FOLDER}/smb.conf"), global(service, samba), OnChange::Restart),
        (format!("{FOLDER}/shares.conf"), shares, OnChange::Reload),
        (format!("{FOLDER}/objects"), objects(service, samba), OnChange::Reload),
    ];
    let texts = texts.into_iter().map(|(path, text, on_change)| (path, ProgramFile::of_text(text, on_change)));
    let passwords = samba.users.iter().map(|(name, user)| {
        (format!("{FOLDER}/passwords/{name}"), ProgramFile::of_secret(&user.password, OnChange::Reload))
    });
    let script =
        ("/usr/local/lib/bricklayer/prepare-samba".to_owned(), ProgramFile::of_script(include_str!("prepare.sh")));
    generated(texts.chain(passwords).chain([script]))
}

fn group(samba: &Samba) -> &str {
    samba.group.as_ref().map_or("users", AccountName::as_str)
}

pub(super) fn lines(settings: &BTreeMap<String, String>) -> String {
    settings.iter().flat_map(|(name, value)| [name, " = ", value, "\n"]).collect()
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

/// The users that `names` stand for. Samba does not get the groups, because the nodes never remove a member from one.
pub(super) fn members<'a>(spec: &Spec, samba: &'a Samba, names: &[AccountName]) -> BTreeSet<&'a str> {
    let is_named = |user: &&AccountName| {
        let groups = spec.accounts.get(*user).into_iter().flat_map(|account| &account.groups);
        groups.chain([*user]).any(|name| names.contains(name))
    };
    samba.users.keys().filter(is_named).map(AccountName::as_str).collect()
}

fn share(spec: &Spec, samba: &Samba, name: &ShareName, share: &SambaShare) -> String {
    let writers = members(spec, samba, &share.write);
    let all = &writers | &members(spec, samba, &share.read);
    let [all, writers] = [all, writers].map(|users| Vec::from_iter(users).join(" "));
    format!(
        "[{name}]\npath = {}\nvalid users = {all}\nwrite list = {writers}\n{}\n",
        share.path,
        lines(&share.settings)
    )
}

/// The input of `prepare.sh`.
fn objects(service: &ServiceName, samba: &Samba) -> String {
    let digest = Sha256::digest(service.as_str());
    let [a, b, c] = [0, 1, 2].map(|index| u32::from_be_bytes(digest.as_chunks().0[index]));
    let users = samba.users.keys().map(|name| format!("user {name}\n"));
    let shares = samba.shares.values().map(|share| format!("directory {} {}\n", share.path, group(samba)));
    std::iter::once(format!("sid S-1-5-21-{a}-{b}-{c}\n")).chain(users).chain(shares).collect()
}
