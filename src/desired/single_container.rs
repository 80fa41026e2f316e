//! Gives each resource `container` its application, so that planners and the nodes know only that form.
//!
//! Each is an application of its own. So it keeps its place among the resources of its service, its id and its check.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::resources::Container;
use super::resources::application::{AppContainer, AppNetwork, AppVolume, Application, RestartPolicy, VolumeKind};
use super::{Recovery, Resource, Service};
use crate::model::secret_masking::is_secret;
use crate::model::{AbsPath, Concealed, ServiceName, SpecPath, hash};

pub(crate) fn expand(name: &ServiceName, service: &mut Service) {
    let can_join =
        |it: &Container| !it.options.iter().any(|it| ["--net", "--ip=", "--pod"].iter().any(|own| it.starts_with(own)));
    // A single container needs no names, and stays in the default network of Podman.
    let is_shared = service.resources.iter().filter_map(Resource::short_form).filter(|it| can_join(it)).count() > 1;
    // The container then ends its unit, so that Pacemaker counts the failure.
    let counts_failures = service.recovery != Recovery::Restart || service.max_restarts.is_some();
    for (index, resource) in service.resources.iter_mut().enumerate() {
        let Resource::Compose(compose) = resource else { continue };
        let Some(written) = compose.short_form.as_deref() else { continue };
        let network = (is_shared && can_join(written)).then(|| (format!("bricklayer-{name}"), AppNetwork::default()));
        let container = AppContainer {
            networks: network.into_iter().collect(),
            restart: if counts_failures { RestartPolicy::Never } else { RestartPolicy::Always },
            ..container(written, SpecPath::of(["services"]).at(name).at("resources").at(index).at("container"))
        };
        let secrets = container.environment.iter().filter(|(name, _)| is_secret(name)).map(|(_, it)| it.clone());
        compose.application = Concealed(Arc::new(Application {
            secrets: secrets.collect(),
            version: version(written),
            containers: [(written.name.to_string(), container)].into(),
            ..Application::default()
        }));
    }
}

fn container(written: &Container, at: SpecPath) -> AppContainer {
    let values = |option: &'static str| written.options.iter().filter_map(move |it| it.strip_prefix(option));
    let network = values("--network=").chain(values("--net=")).find_map(|it| it.split(':').next());
    let volumes = written.volumes.iter().enumerate().filter_map(|(index, it)| volume(it, at.at("volumes").at(index)));
    AppContainer {
        image: written.image.clone(),
        ports: written.ports.iter().enumerate().map(|(index, it)| (at.at("ports").at(index), it.clone())).collect(),
        volumes: volumes.collect(),
        command: Some(written.command.clone()).filter(|it| !it.is_empty()),
        environment: written.environment.iter().map(|(name, it)| (name.to_string(), it.clone())).collect(),
        secret_variables: written.secrets.iter().map(|(name, it)| (name.to_string(), it.clone())).collect(),
        user: values("--user=").next_back().map(str::to_owned),
        options: BTreeMap::from([("options", written.options.clone())]),
        network_mode: network.filter(|it| !["bridge", "podman", "default", "private"].contains(it)).map(str::to_owned),
        stop_grace_period: values("--stop-timeout=").next_back().and_then(|it| it.parse().ok()).unwrap_or(10),
        at,
        ..AppContainer::default()
    }
}

/// Reads `PATH:CONTAINER_PATH[:ro]`. The options `z` and `Z` are for `SELinux`.
pub(crate) fn volume(text: &str, at: SpecPath) -> Option<(String, AppVolume)> {
    let (source, target, options) = match text.split(':').collect::<Vec<_>>()[..] {
        [source, target] => (source, target, "rw"),
        [source, target, options] => (source, target, options),
        _ => return None,
    };
    let target =
        AbsPath::as_typed(target).ok().filter(|_| options.split(',').all(|it| ["ro", "rw", "z", "Z"].contains(&it)))?;
    let volume = AppVolume {
        at,
        kind: VolumeKind::Host,
        source: AbsPath::as_typed(source).ok()?.to_string(),
        read_only: options.contains("ro"),
        nas: None,
        label: options.chars().rfind(|it| ['z', 'Z'].contains(it)),
    };
    Some((target.to_string(), volume))
}

/// A saved plan shows it, so it does not depend on the value of any variable.
fn version(written: &Container) -> String {
    let public = Container { environment: BTreeMap::new(), files: BTreeMap::new(), ..written.clone() };
    hash(&serde_json::json!([public, written.environment.keys().collect::<Vec<_>>()]).to_string())[..16].to_owned()
}
