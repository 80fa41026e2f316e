//! Finds mistakes in the resource `samba`.

use std::collections::{BTreeMap, BTreeSet};

use super::modules;
use super::settings::{self, canonical};
use super::shares::{is_private, members, users, writers};
use crate::desired::Spec;
use crate::desired::resources::samba::{Samba, SambaShare};
use crate::desired::rules::services::ServiceResource;
use crate::desired::sections::images::ImageSize;
use crate::model::{AccountName, Findings, ShareName, SpecPath};

/// These sections have a meaning of their own.
const SPECIAL_SHARES: [&str; 4] = ["global", "globals", "ipc$", "printers"];
/// The settings that bricklayer relies on, with their synonyms.
const OWN_SETTINGS: &str = "bindinterfacesonly configfile copy directory include passdbbackend path privatedir readonly \
                            smbpasswdfile smbports validusers writable writeable writelist writeok";

pub(super) fn check(spec: &Spec, samba: &Samba, at: &SpecPath, findings: &mut Findings) {
    for name in samba.users.keys().filter(|name| spec.accounts.get(*name).is_none_or(|it| it.uid.is_none())) {
        let hint = format!("add `{name}: {{uid: NUMBER}}` to `accounts`");
        findings.error(at.at("users").at(name), "samba-user", format!("{name} has no id for its files"), hint);
    }
    check_settings(&samba.settings, at, findings);
    check_guest_settings(samba, None, at, findings);
    let mut taken: BTreeSet<String> = SPECIAL_SHARES.map(str::to_owned).into();
    for (name, share) in &samba.shares {
        let at = at.at("shares").at(name);
        if !taken.insert(canonical(name.as_str())) {
            let message = format!("Samba or another share already uses the name `{name}`");
            findings.error(
                at.clone(),
                "share-name",
                message,
                "choose a name that differs in more than case and spaces",
            );
        }
        check_users(spec, samba, share, &at, findings);
        check_nesting(spec, samba, share, &at, findings);
        check_keys(name, share, &at, findings);
        check_settings(&share.settings, &at, findings);
        check_guest_settings(samba, Some(share), &at, findings);
    }
}

/// Samba reports the limit of a share as its size, whatever room the image has. So a Mac would fill the image.
pub(super) fn check_time_machine(spec: &Spec, entry: &ServiceResource<'_>, samba: &Samba, findings: &mut Findings) {
    let mut by_mount: BTreeMap<_, (u64, u64, &ShareName)> = BTreeMap::new();
    for (name, share) in &samba.shares {
        let Some(limit) = share.time_machine else { continue };
        let Some((mount_name, mount)) = share.path.plain_part().and_then(|it| entry.mount_with(spec, &it)) else {
            continue;
        };
        let Some(image) = &mount.image else { continue };
        let copies = if is_private(name, share) { writers(spec, samba, share).len() as u64 } else { 1 };
        let (sum, ..) = by_mount.entry(mount_name).or_insert((0, image.size.bytes(), name));
        *sum = sum.saturating_add(limit.bytes().saturating_mul(copies));
    }
    // The file system takes up to a tenth.
    for (sum, size, name) in by_mount.into_values().filter(|(sum, size, _)| *sum > size / 10 * 9) {
        let [sum, size] = [sum, size].map(ImageSize::of_bytes);
        let message = format!("Time Machine may take {sum} of an image of {size}, so it would stop all writes to it");
        let hint = format!(
            "lower `timeMachine`, which counts for each user of a private share, or raise `storage` (or the `size` of the \
             image) until {sum} is at most 90 % of it"
        );
        findings.error_if_new(entry.path.at("shares").at(name).at("timeMachine"), "time-machine-size", message, hint);
    }
}

/// Samba opens a share with an empty list to all users.
fn check_users(spec: &Spec, samba: &Samba, share: &SambaShare, at: &SpecPath, findings: &mut Findings) {
    if share.write.is_empty() && share.read.is_empty() && share.guests.is_none() {
        findings.error(
            at.clone(),
            "share-access",
            "nobody can use this share",
            "add `write: [USER]` or `read: [USER]`",
        );
    }
    for (key, names) in [("write", &share.write), ("read", &share.read)] {
        for (index, name) in names.iter().enumerate() {
            if members(spec, samba, std::slice::from_ref(name)).is_empty() {
                let known = spec.accounts.keys().filter(|it| *it != name).map(AccountName::as_str);
                let hint =
                    findings.did_you_mean(name.as_str(), known, "add it to `users`, or to the `groups` of a user");
                let message = format!("{name} is neither one of `users` nor a group of one");
                findings.error(at.at(key).at(index), "share-access", message, hint);
            }
        }
    }
}

fn check_nesting(spec: &Spec, samba: &Samba, inner: &SambaShare, at: &SpecPath, findings: &mut Findings) {
    let rights = |it: &SambaShare| [writers(spec, samba, it), users(spec, samba, it)];
    let is_around = |it: &SambaShare| it.path != inner.path && inner.path.is_in(it.path.as_str());
    for (name, outer) in samba.shares.iter().filter(|(name, it)| is_around(it) && !is_private(name, it)) {
        if let Some(user) =
            rights(outer).iter().zip(&rights(inner)).find_map(|(more, fewer)| more.difference(fewer).next())
        {
            let message = format!("{user} has more rights to these files through share {name}");
            findings.warn(at.at("path"), "nested-share", message, "put the two directories side by side");
        }
    }
}

fn check_keys(name: &ShareName, share: &SambaShare, at: &SpecPath, findings: &mut Findings) {
    if share.guests.is_some() && is_private(name, share) {
        findings.error(at.at("guests"), "share-access", "guests have no private folder", "give them another share");
    }
    if share.recycle && share.time_machine.is_some() {
        let message = "Time Machine could not make room by deleting old backups";
        findings.error(at.at("recycle"), "share-access", message, "remove it, or give Time Machine another share");
    }
}

/// Checks the settings of `share`, or else those of the server.
fn check_guest_settings(samba: &Samba, share: Option<&SambaShare>, at: &SpecPath, findings: &mut Findings) {
    let has_guests =
        share.map_or_else(|| samba.shares.values().any(|it| it.guests.is_some()), |it| it.guests.is_some());
    for (name, value) in share.map_or(&samba.settings, |it| &it.settings) {
        let (at, value) = (at.at("settings").at(name), canonical(value));
        let locks_out = match canonical(name).as_str() {
            "guestok" | "public" | "guestonly" | "onlyguest" if settings::is_yes(&value) && !has_guests => {
                let hint = "remove it, and write `guests: write` or `guests: read` in the share";
                findings.error_if_new(at, "samba-guests", "this setting admits no guest", hint);
                continue;
            }
            "guestok" | "public" => !settings::is_yes(&value),
            "maptoguest" => value == "never",
            "restrictanonymous" => value == "2",
            "serversmbencrypt" | "smbencrypt" => {
                ["required", "mandatory", "force", "forced", "enforced"].contains(&&*value)
            }
            _ => false,
        };
        if locks_out && has_guests {
            findings.error(at, "samba-guests", "this setting locks the guests out", "remove it, or remove `guests`");
        }
    }
}

fn check_settings(settings: &BTreeMap<String, String>, at: &SpecPath, findings: &mut Findings) {
    for (name, value) in settings {
        let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || " :_-*".contains(c));
        let (message, hint) = if !is_name {
            ("this is not the name of a setting", "write a name from smb.conf(5), such as `hosts allow`")
        } else if OWN_SETTINGS.split(' ').any(|own| own == canonical(name)) {
            ("bricklayer needs its own value of this setting", "remove it; `path`, `read` and `write` define a share")
        } else if value.contains(char::is_control) || value.trim_end().ends_with('\\') {
            ("smb.conf would read this value as several lines", "write one line, without `\\` at its end")
        } else {
            modules::check(name, value, &at.at("settings").at(name), findings);
            continue;
        };
        findings.error(at.at("settings").at(name), "samba-setting", message, hint);
    }
}
