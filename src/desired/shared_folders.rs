//! The dependencies of an application that mounts a folder of another service's share.

use std::collections::BTreeSet;
use std::path::Path;

use super::resources::application::{VolumeKind, normalized};
use super::rules::services::all_resources;
use super::{Resource, Spec};
use crate::model::{Relation, ServiceName};

const ALL: [Relation; 3] = [Relation::With, Relation::After, Relation::ApartFrom];

/// Starts each application after the shares that it uses, and on their node. If other keys rule that out, the rule for
/// the paths of containers reports it.
pub(crate) fn add_dependencies(spec: &mut Spec) {
    for (user, owner) in users_and_owners(spec) {
        if !spec.can_start_after(&user, &owner) {
            continue;
        }
        let [own, other] = [&user, &owner].map(|it| spec.first_leader(it).clone());
        if own != other {
            // A service that others follow, such as that of a proxy, should not depend on a share.
            let mut choices = [(&own, &owner), (&other, &own)];
            choices.sort_by_key(|(follower, _)| **follower != user && **follower != owner);
            let Some((follower, leader)) = choices.into_iter().find(|(it, leader)| can_follow(spec, it, leader)) else {
                continue;
            };
            spec.services.entry(follower.clone()).and_modify(|it| it.with = Some(leader.clone()));
        }
        if !spec.depends(&spec.services[&user], &[Relation::After], &owner) {
            spec.services.entry(user).and_modify(|it| _ = it.after.insert(owner));
        }
    }
}

fn can_follow(spec: &Spec, name: &ServiceName, leader: &ServiceName) -> bool {
    spec.services.get(name).zip(spec.services.get(leader)).is_some_and(|(own, leader)| {
        let nodes = spec.eligible_nodes(own);
        own.with.is_none()
            && own.apart_from.is_empty()
            && (own.gateway.is_none() || own.gateway == leader.gateway)
            && spec.eligible_nodes(leader).iter().all(|it| nodes.contains(it))
            && !spec.depends(leader, &ALL, name)
    })
}

fn users_and_owners(spec: &Spec) -> BTreeSet<(ServiceName, ServiceName)> {
    let mut shares = Vec::new();
    for entry in all_resources(spec) {
        let paths = entry.resource.settings().shared_directories(&entry.path).into_iter();
        shares.extend(paths.map(|(_, it)| (entry.service_name, it)));
    }
    let mut all = BTreeSet::new();
    for entry in all_resources(spec) {
        let Resource::Compose(compose) = entry.resource else { continue };
        let volumes = compose.application.0.containers.values().flat_map(|it| it.volumes.values());
        for path in volumes.filter(|it| it.kind == VolumeKind::Host).map(|it| normalized(&it.source)) {
            let around = shares.iter().filter(|(_, share)| path.starts_with(Path::new(share.as_str())));
            let others = around.filter(|(owner, _)| *owner != entry.service_name);
            all.extend(others.map(|(owner, _)| (entry.service_name.clone(), (*owner).clone())));
        }
    }
    all
}
