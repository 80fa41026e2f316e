//! Finds mistakes in the section `accounts`.

use std::collections::BTreeMap;

use crate::desired::Spec;
use crate::model::{Findings, SpecPath};

/// Many programs read an id as a signed number.
const HIGHEST_ID: u32 = i32::MAX.unsigned_abs();

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let mut taken = BTreeMap::new();
    for (name, account) in &spec.accounts {
        let path = SpecPath::of(["accounts"]).at(name);
        let is_user = !account.groups.is_empty() || account.home.is_some() || account.shell.is_some();
        if account.uid.is_none() && (account.gid.is_none() || is_user) {
            let hint = "write `uid: 901` for a user, or only `gid: 901` for a group";
            findings.error(path.clone(), "missing-key", format!("account {name} has no `uid`"), hint);
        }
        for (key, id) in [("uid", account.uid), ("gid", account.group_id())] {
            let message = match id.map(|id| (id, taken.insert((key, id), name))) {
                Some((id, _)) if [0, 65534, 65535].contains(&id) || id > HIGHEST_ID => {
                    format!("{key} {id} is reserved")
                }
                Some((id, Some(other))) => format!("account {other} also has {key} {id}"),
                _ => continue,
            };
            let hint = "choose an id that is free on all nodes; to share a group, list it in `groups`";
            findings.error(path.at(key), "bad-id", message, hint);
            break;
        }
    }
}
