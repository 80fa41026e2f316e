//! The accounts that a spec declares or relies on, and those that the nodes have.

use std::collections::BTreeSet;

use super::commands::{self, AccountIds, NodeAccounts, Principal};
use crate::desired::database::DatabaseFiles;
use crate::desired::resources::permissions::FileOwner;
use crate::desired::{Account, Resource, Service, Spec};
use crate::model::{AccountName, NodeName, Observed, Query};
use crate::observed::PlanContext;

/// The section `accounts`.
pub(super) fn declared(spec: &Spec) -> impl Iterator<Item = (Principal, AccountIds, &Account)> {
    spec.accounts.iter().filter_map(|(name, account)| {
        let kind = if account.uid.is_some() { Principal::User } else { Principal::Group };
        Some((kind(name.to_string()), AccountIds { uid: account.uid, gid: account.group_id()? }, account))
    })
}

pub(super) fn is_declared(spec: &Spec, account: &Principal) -> bool {
    spec.accounts.get(account.name()).is_some_and(|it| it.uid.is_some() || matches!(account, Principal::Group(_)))
}

fn pair(owner: Option<&AccountName>, group: Option<&AccountName>) -> impl Iterator<Item = Principal> + use<> {
    owner.map(|it| Principal::User(it.to_string())).into_iter().chain(group.map(|it| Principal::Group(it.to_string())))
}

/// An id needs no account.
fn named(owner: Option<&FileOwner>, group: Option<&FileOwner>) -> impl Iterator<Item = Principal> + use<> {
    pair(owner.and_then(FileOwner::name), group.and_then(FileOwner::name))
}

fn of_directories(service: &Service) -> impl Iterator<Item = Principal> {
    service.resources.iter().flat_map(|resource| match resource {
        Resource::Directory(it) => {
            pair(it.owner.as_ref().and_then(FileOwner::name), it.group.as_ref().and_then(FileOwner::name))
        }
        Resource::Samba(it) => pair(None, it.group.as_ref()),
        _ => pair(None, None),
    })
}

fn of_databases(service: &Service) -> impl Iterator<Item = Principal> {
    let databases = service.resources.iter().filter_map(|it| it.as_database::<dyn DatabaseFiles>());
    databases.map(|database| Principal::User(database.user().to_owned()))
}

fn units(spec: &Spec, service: &Service) -> impl Iterator<Item = String> {
    let has_volume = service.volumes(spec).next().is_some();
    service.resources.iter().filter(move |_| has_volume).filter_map(|resource| match resource {
        Resource::Systemd(systemd) => Some(systemd.full_name()),
        _ => None,
    })
}

/// The accounts that the spec names as an owner or as a further group on `node`.
pub(super) fn named_on(spec: &Spec, node: &NodeName) -> BTreeSet<Principal> {
    let groups = spec.accounts.values().flat_map(|account| &account.groups);
    let mut all: BTreeSet<Principal> = groups.map(|name| Principal::Group(name.to_string())).collect();
    for (_, service) in spec.present_services().filter(|(_, service)| spec.eligible_nodes(service).contains(&node)) {
        let files = service.resources.iter().flat_map(|resource| resource.settings().files().values());
        all.extend(files.flat_map(|it| named(it.owner.as_ref(), it.group.as_ref())).chain(of_directories(service)));
    }
    all
}

/// The accounts that own files of `service` on its volumes, according to the spec and to the units of a node.
pub(super) fn owners(spec: &Spec, service: &Service, on_node: &NodeAccounts) -> BTreeSet<Principal> {
    let of_units = units(spec, service).filter_map(|unit| on_node.users_of_units.get(&unit).cloned());
    certain_owners(service).into_iter().chain(of_units.map(Principal::User)).collect()
}

/// The user of a unit may have no files on a volume.
pub(super) fn certain_owners(service: &Service) -> BTreeSet<Principal> {
    of_directories(service).chain(of_databases(service)).collect()
}

/// `None` if the spec relies on no account.
pub(super) fn observed(cx: &PlanContext<'_>, node: &NodeName) -> Option<Observed<NodeAccounts>> {
    Some(cx.query(node, Option::as_ref(&cx.of_spec(query))?))
}

fn query(spec: &Spec) -> Option<Query<NodeAccounts>> {
    let services = || spec.present_services().map(|(_, service)| service);
    let mut accounts: BTreeSet<Principal> = spec.nodes.keys().flat_map(|node| named_on(spec, node)).collect();
    accounts.extend(declared(spec).map(|(account, ..)| account).chain(services().flat_map(of_databases)));
    let query = commands::query(accounts.into_iter(), services().flat_map(|service| units(spec, service)));
    (!query.command.args.is_empty()).then_some(query)
}
