//! Finds accounts that are missing or have other ids. bricklayer changes no id, because running programs use them.

use super::commands::{AccountIds, NodeAccounts, Principal};
use super::lookups;
use crate::desired::{Spec, Volume, packages};
use crate::model::{Blocked, Cause, Next, NodeName, ServiceName};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::pacemaker::PacemakerState;

/// Why `node` cannot get `account` with `ids`.
pub(super) fn of_ids(
    spec: &Spec,
    node: &NodeName,
    there: &NodeAccounts,
    account: &Principal,
    ids: AccountIds,
) -> Option<Blocked> {
    let (name, group) = (account.name(), Principal::Group(account.name().to_owned()));
    let existing = [(account, ids), (&group, AccountIds { uid: None, ..ids })];
    let differing =
        existing.into_iter().find_map(|(it, new)| Some((it, there.ids(it).filter(|old| *old != new)?, new)));
    let (because, hint) = match differing {
        _ if there.ids(account) == Some(ids) => return None,
        Some((account, old, new)) => (
            format!("{account} has {old} on {node}"),
            format!("write these ids in `accounts`, or {}", how_to_renumber(spec, node, there, name, old, new)),
        ),
        None => (
            format!("{} has one of the ids {ids} on {node}", there.rival(name, ids)?),
            format!("give {name} ids that are free on all nodes"),
        ),
    };
    Some(Blocked::new(Cause::Refused, because, hint))
}

/// The accounts that the spec names, and that neither it nor a package will create on `node`.
pub(super) fn undefined(cx: &PlanContext<'_>, node: &NodeName, there: &NodeAccounts) -> Vec<(Principal, Blocked)> {
    let has_packages = || {
        let facts = cx.node_facts(node);
        facts
            .known()
            .is_some_and(|it| packages::needed(cx.spec, node, it).iter().all(|name| it.packages.contains_key(*name)))
    };
    let is_missing = |it: &Principal| there.ids(it).is_none() && !lookups::is_declared(cx.spec, it) && has_packages();
    let explain = |account: Principal| {
        let hint = "correct the name, or add it to `accounts`";
        let blocked = Blocked::new(Cause::Refused, format!("{node} has no {account}"), hint);
        (account, blocked)
    };
    lookups::named_on(cx.spec, node).into_iter().filter(is_missing).map(explain).collect()
}

pub(super) fn check_takeover(&Takeover { cx, service, from, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    let Some((active, standby)) = lookups::observed(cx, from).zip(lookups::observed(cx, to)) else { return };
    let Some((active, standby)) = gaps.need(&active).zip(gaps.need(&standby)) else { return };
    let mut accounts = lookups::owners(cx.spec, service, active);
    // The spec does not say which service uses them.
    accounts.extend(lookups::declared(cx.spec).map(|(account, ..)| account));
    for account in &accounts {
        match (active.ids(account), standby.ids(account)) {
            // A missing package is reported already.
            (Some(_), None) if gaps.on_node.is_empty() => {
                let first = if lookups::is_declared(cx.spec, account) { "" } else { "add it to `accounts`, and " };
                gaps.on_node.push(format!("{to} has no {account}: {first}run {}", cx.suggest(Next::Apply)));
            }
            // An owner opens its files with any group.
            (Some(ids), Some(old))
                if ids.uid.is_some() && ids.uid == old.uid && !lookups::is_declared(cx.spec, account) => {}
            (Some(ids), Some(old)) if ids != old => {
                let hint = how_to_renumber(cx.spec, to, standby, account.name(), old, ids);
                gaps.on_node.push(format!("{account} has {ids} on {from}, but {old} on {to}: {hint}"));
            }
            _ => {}
        }
    }
}

/// Why `to` could not open the files that `service` has written on its current node.
pub(crate) fn other_owner(cx: &PlanContext<'_>, service: &ServiceName, to: &NodeName) -> Option<String> {
    let pacemaker = PacemakerState::observed(cx);
    let (from, _) = cx.spec.nodes.get_key_value(pacemaker.known()?.state.owner(service.as_str())?)?;
    let (active, standby) = lookups::observed(cx, from).zip(lookups::observed(cx, to))?;
    let (active, standby) = active.known().zip(standby.known())?;
    lookups::certain_owners(cx.spec.services.get(service)?).iter().find_map(|account| {
        let (ids, old) = active.ids(account).zip(standby.ids(account)).filter(|(ids, old)| ids.uid != old.uid)?;
        Some(format!("{account} has {ids} on {from}, but {old} on {to}: see {}", cx.suggest(Next::Status)))
    })
}

fn how_to_renumber(
    spec: &Spec,
    node: &NodeName,
    there: &NodeAccounts,
    name: &str,
    old: AccountIds,
    new: AccountIds,
) -> String {
    // The files on a brick have the ids of the other nodes.
    let bricks = spec.volumes.values().flat_map(Volume::all_bricks).filter(|brick| brick.node == *node);
    let bricks = bricks.map(|brick| brick.path.as_str()).filter(|path| path.starts_with("/var/"));
    let skipped: String = bricks.flat_map(|path| [" -path ", path, " -prune -o"]).collect();
    let changes = [
        (old.gid != new.gid).then_some(("group", "gid", "chgrp", old.gid, new.gid)),
        old.uid.zip(new.uid).filter(|(old, new)| old != new).map(|(old, new)| ("user", "uid", "chown", old, new)),
    ];
    let commands = changes.into_iter().flatten().map(|(kind, key, program, old, new)| {
        let files = format!("find /etc /run /var -xdev{skipped} -{key} {old}");
        format!("{kind}mod --{key} {new} {name} && {files} -exec {program} -h {new} {{}} +")
    });
    let first = there.rival(name, new).map(|rival| format!("give {rival} other ids, then ")).unwrap_or_default();
    format!("{first}run `{}` on {node} while it runs no service", commands.collect::<Vec<_>>().join(" && "))
}
