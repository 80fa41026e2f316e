//! Reads the host names that `labels` give to Traefik. All other labels have no effect.

use std::collections::BTreeMap;

use super::value::KeyReader;
use crate::desired::resources::application::LabelledRoute;
use crate::model::HostName;

pub(super) fn read(keys: &KeyReader<'_>) -> Vec<LabelledRoute> {
    let Some(labels) = keys.get("labels") else { return Vec::new() };
    let texts =
        labels.node.entries().iter().map(|it| (it.key.to_ascii_lowercase(), it.value.text().unwrap_or_default()));
    let all: BTreeMap<String, &str> = texts.collect();
    if !labels.is_map() || all.keys().any(|it| !it.starts_with("traefik.")) {
        labels.differs("`labels` has no effect", "no container can read them, because there is no Docker socket");
    }
    if all.get("traefik.enable").is_some_and(|it| it.eq_ignore_ascii_case("false")) {
        return Vec::new();
    }
    let is_more = |(key, value): (&String, &&str)| {
        let is_middleware =
            key.starts_with("traefik.") && (key.ends_with(".middlewares") || key.contains(".frontend.auth."));
        is_middleware
            || (is_rule(key) && ["Path", "ClientIP", "Header", "Method", "Query"].iter().any(|it| value.contains(it)))
    };
    if all.iter().any(is_more) {
        labels.differs(
            "the middlewares and paths of Traefik have no effect, also those that ask for a password or limit the clients",
            "`https` passes every request for a name to one port, so the application must protect itself",
        );
    }
    let exposed = keys.get("expose").into_iter().flat_map(|it| it.node.items());
    let exposed: Option<u16> = exposed.filter_map(|it| it.text()?.split('/').next()?.parse().ok()).min();
    let routes = all.iter().filter(|(key, _)| is_rule(key)).flat_map(|(key, rule)| {
        let service = all.get(&format!("{}service", key.trim_end_matches("rule"))).map(|it| it.to_ascii_lowercase());
        let setting = |name: &str| {
            let is_own =
                |key: &str| service.as_ref().is_none_or(|it| key.starts_with(&format!("traefik.http.services.{it}.")));
            let end = format!(".loadbalancer.server.{name}");
            all.iter()
                .find(|(key, _)| key.starts_with("traefik.http.") && key.ends_with(&end) && is_own(key))
                .map(|(_, it)| it)
        };
        let port = setting("port").or(all.get("traefik.port")).and_then(|it| it.parse().ok()).or(exposed);
        let has_tls = setting("scheme").or(all.get("traefik.protocol")) == Some(&"https");
        // That is the dashboard of Traefik itself.
        let names = host_names(rule).filter(move |_| !service.as_ref().is_some_and(|it| it.ends_with("@internal")));
        names.map(move |name| LabelledRoute { name, port, has_tls })
    });
    routes.collect()
}

fn is_rule(key: &str) -> bool {
    key == "traefik.frontend.rule"
        || (key.starts_with("traefik.http.routers.") && key.rsplit('.').next() == Some("rule"))
}

/// Reads ``Host(`a`, `b`) || Host(`c`)``, and `Host:a,b` of Traefik 1.
fn host_names(rule: &str) -> impl Iterator<Item = HostName> {
    let lists = rule.split("Host").skip(1).filter_map(|it| it.strip_prefix(['(', ':'])?.split([')', ';']).next());
    lists
        .flat_map(|it| it.split(','))
        .filter_map(|it| HostName::try_from(it.trim_matches(['`', '"', ' ']).to_owned()).ok())
}
