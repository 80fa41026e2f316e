//! `shares.conf`, which `smb.conf` includes at the end of its section `[global]`. Samba reloads it without a restart, so
//! it also has the defaults that are newer than `smb.conf`. These lines are indented.

use std::collections::BTreeSet;

use super::modules;
use super::settings::{self, Settings, canonical, lines};
use crate::desired::resources::samba::{GuestAccess, Samba, SambaShare};
use crate::desired::sections::snapshots::ImageFilesystem;
use crate::desired::{Mount, Spec};
use crate::model::{AbsPath, AccountName, ShareName};

/// The folder with the passwords, in a mount.
pub(super) const STATE: &str = ".bricklayer-samba";
const ENCRYPTION: [&str; 2] = ["server smb encrypt", "smb encrypt"];

/// Samba also offers this share under the name of each user.
fn is_homes(name: &ShareName) -> bool {
    canonical(name.as_str()) == "homes"
}

pub(super) fn is_private(name: &ShareName, share: &SambaShare) -> bool {
    share.private || is_homes(name)
}

/// The users that `names` stand for. Samba does not get the groups, because the nodes never remove a member from one.
pub(super) fn members<'a>(spec: &Spec, samba: &'a Samba, names: &[AccountName]) -> BTreeSet<&'a str> {
    let is_named = |user: &&AccountName| {
        let groups = spec.accounts.get(*user).into_iter().flat_map(|account| &account.groups);
        groups.chain([*user]).any(|name| names.contains(name))
    };
    samba.users.keys().filter(is_named).map(AccountName::as_str).collect()
}

/// Windows uses one login for all shares of a server, so each user needs the rights of a guest.
fn everybody(samba: &Samba) -> BTreeSet<&str> {
    let guest = settings::value(&samba.settings, &["guest account"]).unwrap_or("nobody");
    samba.users.keys().map(AccountName::as_str).chain([guest]).collect()
}

pub(super) fn writers<'a>(spec: &Spec, samba: &'a Samba, share: &SambaShare) -> BTreeSet<&'a str> {
    if share.guests == Some(GuestAccess::Write) { everybody(samba) } else { members(spec, samba, &share.write) }
}

pub(super) fn users<'a>(spec: &Spec, samba: &'a Samba, share: &SambaShare) -> BTreeSet<&'a str> {
    if share.guests.is_some() {
        everybody(samba)
    } else {
        &writers(spec, samba, share) | &members(spec, samba, &share.read)
    }
}

/// `store` is the mount with the passwords.
pub(super) fn text(spec: &Spec, samba: &Samba, store: Option<&AbsPath>) -> String {
    let sections = samba.shares.iter().map(|(name, share)| {
        let [all, writers] = [users, writers].map(|of| Vec::from_iter(of(spec, samba, share)).join(" "));
        let own = if is_private(name, share) { "/%u" } else { "" };
        let btrfs = mount_with_btrfs(spec, share);
        format!(
            "[{name}]\npath = {}{own}\nvalid users = {all}\nwrite list = {writers}\n{}{}{}{}{}\n",
            share.path,
            of_keys(samba, name, share),
            defaults(samba, &share_defaults(samba, name, share)),
            btrfs.map(|mount| previous_versions(samba, share, mount)).unwrap_or_default(),
            lines(&share.settings),
            overrides(samba, share, store, btrfs.is_some()),
        )
    });
    std::iter::once(defaults(samba, &global_defaults(samba))).chain(sections).collect()
}

/// The mount of a share, unless the spec rules btrfs out. The settings do no harm on XFS, and must not depend on whether
/// the bricks answer.
pub(super) fn mount_with_btrfs<'a>(spec: &'a Spec, share: &SambaShare) -> Option<&'a Mount> {
    let mounts = spec.mounts.values().filter(|it| share.path.is_in(it.path.as_str()));
    let mount = mounts.max_by_key(|it| it.path.as_str().len())?;
    (mount.image?.filesystem != Some(ImageFilesystem::Xfs)).then_some(mount)
}

/// A share that has such a module in `settings` has snapshots of its own.
fn previous_versions(samba: &Samba, share: &SambaShare, mount: &Mount) -> String {
    if modules::chosen(samba, share).into_iter().flatten().any(|it| it.starts_with("shadow_copy")) {
        return String::new();
    }
    let folder = format!("/run/bricklayer/image-{}/snapshots", mount.volume);
    defaults(
        samba,
        &[
            ("shadow:mountpoint", mount.path.as_str()),
            ("shadow:snapdir", &folder),
            ("shadow:format", "%Y-%m-%dT%H.%M.%SZ"),
            ("shadow:sort", "desc"),
            // Windows refuses to copy a version onto a file with the same inode.
            ("shadow:fixinodes", "yes"),
        ],
    )
}

/// Leaves out the lines that would override the `settings` of the server.
fn defaults(samba: &Samba, all: &[(&str, &str)]) -> String {
    let is_set = |name: &str| {
        let synonyms = if ENCRYPTION.contains(&name) { &ENCRYPTION[..] } else { &[name] };
        settings::value(&samba.settings, synonyms).is_some()
    };
    all.iter().filter(|(name, _)| !is_set(name)).flat_map(|(name, value)| ["\t", name, " = ", value, "\n"]).collect()
}

fn has_guests(samba: &Samba) -> bool {
    samba.shares.values().any(|share| share.guests.is_some())
}

fn global_defaults(samba: &Samba) -> Vec<(&'static str, &'static str)> {
    // Without the link to the image, a new password would not last.
    let mut all = vec![("check password script", "/usr/bin/test -L /run/bricklayer-samba/private/smbpasswd")];
    let chosen = samba.shares.values().filter_map(|share| modules::chosen(samba, share));
    if !chosen.flatten().any(|it| it == "fruit") {
        // Otherwise, a Mac sets its own modes, and its files lose the rights of the group.
        all.push(("fruit:nfs_aces", "no"));
    }
    if has_guests(samba) {
        // A guest has no key, and fails on a share that asks for encryption. That includes `IPC$`.
        all.extend([("map to guest", "bad user"), ("restrict anonymous", "1"), (ENCRYPTION[0], "if_required")]);
    }
    all
}

fn share_defaults(samba: &Samba, name: &ShareName, share: &SambaShare) -> Vec<(&'static str, &'static str)> {
    let mut all = Vec::new();
    if modules::chosen(samba, share).is_none() {
        // `fruit` would hide the files `._NAME` from all clients.
        all.push(("fruit:veto_appledouble", "no"));
    }
    if has_guests(samba) && share.guests.is_none() {
        all.push((ENCRYPTION[0], "desired"));
    }
    if share.recycle {
        // The ACL of a folder may have been all that kept a file from other users, so each user has a bin.
        let is_private = is_private(name, share);
        all.extend([
            ("recycle:repository", if is_private { "Recycle Bin" } else { "Recycle Bin/%u" }),
            ("recycle:directory_mode", "0770"),
            ("recycle:subdir_mode", "0700"),
            ("recycle:keeptree", "yes"),
            ("recycle:versions", "yes"),
            ("recycle:exclude", "~$*,.~lock.*,.DS_Store"),
        ]);
    }
    all
}

fn of_keys(samba: &Samba, name: &ShareName, share: &SambaShare) -> String {
    let guests = share.guests.map(|_| "guest ok = yes\n".to_owned());
    let limit = share.time_machine.map(|size| size.bytes() >> 20);
    let backups = limit.map(|mib| format!("fruit:time machine = yes\nfruit:time machine max size = {mib}M\n"));
    let homes = is_homes(name).then(|| defaults(samba, &[("browseable", "no")]));
    [guests, backups, homes].into_iter().flatten().collect()
}

/// The lines that add to a list in `settings`.
fn overrides(samba: &Samba, share: &SambaShare, store: Option<&AbsPath>, may_have_btrfs: bool) -> String {
    let mut all = Settings::new();
    let modules = modules::of_share(samba, share, may_have_btrfs);
    if modules::chosen(samba, share).as_ref() != Some(&modules) {
        all.insert(format!("\t{}", modules::SETTING[0]), modules.join(" "));
    }
    // A user who could rename that folder could replace all passwords.
    if store.is_some_and(|mount| mount.as_str() == share.path.as_str()) {
        let vetoed = [&share.settings, &samba.settings].into_iter().find_map(|it| settings::value(it, &["veto files"]));
        all.insert("\tveto files".to_owned(), format!("{}/{STATE}/", vetoed.unwrap_or("").trim_end_matches('/')));
    }
    lines(&all)
}
