//! Gives a deployed MariaDB its setting as a new default, because that restarts its container.

use std::borrow::Cow;

use super::{FILE, SettingNeed, views, with_setting};
use crate::desired::resources::Compose;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec};
use crate::features::containers::compose::update;
use crate::features::containers::mappings;
use crate::model::{Subject, SubjectKind};
use crate::observed::PlanContext;
use crate::plan::new_default::NewDefault;
use crate::plan::planner::Assessment;

/// Whether the nodes have a MariaDB of this resource, and none of them has its setting.
fn is_deployed_without(cx: &PlanContext<'_>, entry: &ServiceResource<'_>) -> bool {
    if entry.service.is_omitted || !views(entry).iter().any(|it| it.need() == SettingNeed::Automatic) {
        return false;
    }
    let lacks_setting = |node| match entry.resource {
        Resource::Compose(it) => {
            let is_lacking = |keys: &Vec<String>| !update::is_whole(keys) && keys.iter().any(|it| it.ends_with(FILE));
            let changed = update::changes_of_file(cx, entry, it, node)?;
            let is_wanted = |name: &String| {
                it.application.0.containers.get(name).is_some_and(|own| matches!(with_setting(it, own), Cow::Owned(_)))
            };
            Some(changed.iter().any(|(name, keys)| is_wanted(name) && is_lacking(keys)))
        }
        _ => None,
    };
    let answers: Vec<bool> = cx.spec.nodes.keys().filter_map(lacks_setting).collect();
    !answers.is_empty() && !answers.contains(&false)
}

/// The setting needs a restart. Until a run allows that, the resource is planned with `mariadbDefaults: false`.
pub(crate) fn stage(cx: &PlanContext<'_>, spec: &mut Cow<'_, Spec>) {
    for entry in mappings::with_containers(cx.spec).filter(|it| is_deployed_without(cx, it)) {
        let resource =
            spec.to_mut().services.get_mut(entry.service_name).and_then(|it| it.resources.get_mut(entry.index));
        if let Some(Resource::Compose(Compose { mariadb_defaults, lacks_mariadb_defaults, .. })) = resource {
            (*mariadb_defaults, *lacks_mariadb_defaults) = (Some(cx.intent.takes_new_defaults()), true);
        }
    }
}

pub(crate) fn announce(cx: &PlanContext<'_>, found: &mut Assessment) {
    for entry in mappings::with_containers(cx.spec) {
        let Resource::Compose(Compose { lacks_mariadb_defaults: true, .. }) = entry.resource else {
            continue;
        };
        let (service, key) = (entry.service_name, entry.resource.key());
        NewDefault {
            subject: Subject::new(SubjectKind::Resource, entry.id()),
            key: "mariadbDefaults",
            change: format!("protect the MariaDB of service {service} against power cuts"),
            impact: "its container restarts once".to_owned(),
            keep: format!("write `mariadbDefaults: false` in `{key}` of service {service}"),
        }
        .announce(cx, found);
    }
}
