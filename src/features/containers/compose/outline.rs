//! Shows in the first plan of an application what it consists of. Its settings have secrets, so no plan prints them.

use super::settings;
use crate::desired::resources::application::AppContainer;
use crate::desired::rules::services::all_resources;
use crate::desired::{Resource, Service, Spec, conditions};
use crate::model::{Difference, FieldKind};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::tools::node;

/// `validate` refuses a password in any of these keys.
fn outline(
    spec: &Spec,
    service: &Service,
    name: &str,
    container: &AppContainer,
) -> impl Iterator<Item = Difference> + use<> {
    // The proxy's own lines for `ports` have the path of their host name.
    let ports =
        container.ports.iter().filter(|(at, _)| at.0.get(2).is_none_or(|it| it != "https")).map(|(_, it)| it.clone());
    let behind = service.https.iter().filter(|(_, it)| it.container.as_deref() == Some(name));
    let ports = behind.map(|(host, it)| format!("{} behind https://{host}", it.port)).chain(ports);
    let volumes = container.volumes.iter().map(|(target, it)| {
        let source = it.source.strip_prefix("project/").map(|it| format!("./{it}"));
        let source = source.as_deref().or(it.source.strip_prefix("volumes/")).unwrap_or(&it.source);
        let note = settings::on_nas(spec, it).map_or("", |_| " (on a NAS, and in no backup or snapshot)");
        format!("{source}:{target}{}{note}", if it.read_only { ":ro" } else { "" })
    });
    let keys = [("image", vec![container.image.clone()]), ("ports", ports.collect()), ("volumes", volumes.collect())];
    let lines = keys
        .map(|(key, values)| (!values.is_empty()).then(|| Difference::new(format!("{name}.{key}"), values.join(", "))));
    lines.into_iter().flatten().map(|it| it.of_kind(FieldKind::KeySetting))
}

pub(crate) fn add_to_first_plan(cx: &PlanContext<'_>, found: &mut Assessment) {
    for entry in all_resources(cx.spec) {
        let Resource::Compose(compose) = entry.resource else { continue };
        let (path, nodes) = (settings::path(&entry), cx.spec.eligible_nodes(entry.service));
        let written: Vec<_> = nodes.iter().map(|node| conditions::file_written(&path, node)).collect();
        let mut steps =
            found.steps.iter_mut().filter(|step| step.provides.iter().any(|it| written.contains(it))).peekable();
        if steps.peek().is_none()
            || nodes.iter().filter(|it| cx.query(it, &node::has_file(&path)).known() == Some(&true)).count() > 0
        {
            continue;
        }
        for step in steps {
            step.why.extend(
                compose
                    .application
                    .0
                    .containers
                    .iter()
                    .flat_map(|(name, it)| outline(cx.spec, entry.service, name, it)),
            );
        }
    }
}
