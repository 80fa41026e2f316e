//! Finds mistakes in the resource `samba`.

use std::collections::{BTreeMap, BTreeSet};

use super::config::members;
use crate::desired::Spec;
use crate::desired::resources::samba::{Samba, SambaShare};
use crate::model::{AccountName, Findings, SpecPath};

/// These sections have a meaning of their own.
const SPECIAL_SHARES: [&str; 5] = ["global", "globals", "homes", "ipc$", "printers"];
/// The settings that bricklayer relies on, with their synonyms.
const OWN_SETTINGS: &str = "bindinterfacesonly configfile copy directory include passdbbackend path privatedir readonly \
                            smbpasswdfile smbports validusers writable writeable writelist writeok";

/// Samba ignores case and spaces in names.
fn canonical(name: &str) -> String {
    name.replace(' ', "").to_lowercase()
}

pub(super) fn check(spec: &Spec, samba: &Samba, at: &SpecPath, findings: &mut Findings) {
    for name in samba.users.keys().filter(|name| spec.accounts.get(*name).is_none_or(|it| it.uid.is_none())) {
        let hint = format!("add `{name}: {{uid: NUMBER}}` to `accounts`");
        findings.error(at.at("users").at(name), "samba-user", format!("{name} has no id for its files"), hint);
    }
    check_settings(&samba.settings, at, findings);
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
        check_settings(&share.settings, &at, findings);
    }
}

/// Samba opens a share with an empty list to all users.
fn check_users(spec: &Spec, samba: &Samba, share: &SambaShare, at: &SpecPath, findings: &mut Findings) {
    if share.write.is_empty() && share.read.is_empty() {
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
    let rights =
        |it: &SambaShare| [&it.write[..], &[&it.write[..], &it.read].concat()].map(|names| members(spec, samba, names));
    for (name, outer) in samba.shares.iter().filter(|(_, it)| it.path != inner.path && it.path.contains(&inner.path)) {
        if let Some(user) =
            rights(outer).iter().zip(&rights(inner)).find_map(|(more, fewer)| more.difference(fewer).next())
        {
            let message = format!("{user} has more rights to these files through share {name}");
            findings.warn(at.at("path"), "nested-share", message, "put the two directories side by side");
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
            continue;
        };
        findings.error(at.at("settings").at(name), "samba-setting", message, hint);
    }
}
