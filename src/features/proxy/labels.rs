//! Turns the routes that a Compose file has for Traefik into lines for the spec. Without Docker's socket, Traefik has none.

use std::collections::BTreeMap;

use super::lookups::proxies;
use super::rules;
use crate::desired::resources::application::{AppContainer, LabelledRoute};
use crate::desired::resources::container::repository;
use crate::desired::resources::ports::PortMapping;
use crate::desired::resources::proxy::Backend;
use crate::desired::rules::services::all_resources;
use crate::desired::{Resource, Spec};
use crate::model::Findings;

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for entry in all_resources(spec).filter(|it| it.service.https.is_empty()) {
        let Resource::Compose(compose) = entry.resource else { continue };
        let all = &compose.application.0.containers;
        let Some((_, first)) = all.iter().find(|(_, it)| !it.routes.is_empty()) else { continue };
        let mut routes = BTreeMap::new();
        for (name, container, route) in
            all.iter().flat_map(|(name, it)| it.routes.iter().map(move |own| (name, it, own)))
        {
            routes.entry(&route.name).or_insert_with(|| backend(name, container, route));
        }
        let routes: Vec<String> = routes.iter().map(|(name, backend)| format!("{name}: {backend}")).collect();
        let mut steps = vec![format!("add `https: {{{}}}` to service {}", routes.join(", "), entry.service_name)];
        if proxies(spec).next().is_none() {
            steps.push(format!("add {} to `services`", rules::new_service(spec)));
        }
        let traefik = all.iter().find(|(_, it)| repository(&it.image).ends_with("/traefik"));
        steps.extend(
            traefik.map(|(name, _)| format!("write `services: {{{name}: !reset null}}` in compose.override.yaml")),
        );
        let (at, message) =
            (first.at.at("labels"), "Traefik cannot read these labels, so their host names lead nowhere");
        // With a file, Traefik may have the same routes.
        if traefik.is_some_and(|(_, it)| it.files.is_empty()) {
            findings.error_if_new(at, "traefik-labels", message, steps.join("; "));
        } else {
            findings.warn(at, "traefik-labels", message, steps.join("; "));
        }
    }
}

/// Without a label for the port, Traefik takes the first one that the container exposes.
fn backend(name: &str, container: &AppContainer, route: &LabelledRoute) -> Backend {
    let published = || container.ports.iter().filter_map(|(_, it)| PortMapping::parse(it)).map(|it| it.inside).min();
    Backend {
        container: Some(name.to_owned()),
        port: route.port.or_else(published).unwrap_or(80),
        has_tls: route.has_tls,
    }
}
