//! Reads the Compose files that a spec names, as `docker compose config` does.
//!
//! ```text
//! files ─parse→ trees ─interpolation→ ─merging→ one tree ─container→ Application
//! ```
//!
//! No library serves here: each value keeps its file and line, all mistakes are found in one run, and the limits of a
//! spec apply. The result depends only on the files, so that every operator and every node reads the same.

mod container;
mod dependencies;
mod dotenv;
mod env_file;
mod folder;
mod interpolation;
mod labels;
mod loader;
mod merging;
mod missing;
mod nas;
mod networks;
mod options;
mod ports;
mod projects;
mod scalars;
mod secrets;
mod value;
mod variables;
mod volumes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use folder::SpecFolder;

use super::yaml_tree::YamlNode;
use crate::desired::resources::Compose;
use crate::desired::resources::application::{AppContainer, Application};
use crate::desired::{Resource, ServiceState, Spec, single_container};
use crate::model::secret_masking::is_secret;
use crate::model::{Concealed, Located, SpecPath};
use container::Sections;
use loader::Project;
use value::{KeyReader, Value};
use variables::PasswordCheck;

/// A larger application is more likely a mistake, and a network has no more addresses.
const MAX_CONTAINERS: usize = 200;

/// Gives each resource `compose` its application. In `root`, the merged files take the place of that resource, so that
/// the finding of a rule points to them.
pub(super) fn read_all(spec: &mut Spec, root: &mut YamlNode, folder: SpecFolder<'_>) -> Vec<Located> {
    let mut findings = Vec::new();
    for (name, service) in spec.services.iter_mut().filter(|(_, it)| it.state != Some(ServiceState::Absent)) {
        single_container::expand(name, service);
        for (index, resource) in service.resources.iter_mut().enumerate() {
            let Resource::Compose(compose @ Compose { short_form: None, .. }) = resource else { continue };
            let path = SpecPath::of(["services"]).at(name).at("resources").at(index).at("compose");
            let project = Project::open(folder, compose, (path.clone(), root.locate(&path)));
            let tree = project.load(compose);
            let containers = tree.as_ref().map(|tree| containers(&project, compose, tree)).unwrap_or_default();
            let mut secrets = project.secrets.take();
            let variables = containers.values().flat_map(|it| &it.environment);
            secrets.extend(variables.filter(|(name, _)| is_secret(name)).map(|(_, value)| value.clone()));
            let (version, (sources, found)) = (project.version(), project.finish());
            compose.application = Concealed(Arc::new(Application { containers, secrets, sources, version }));
            findings.extend(found);
            if let Some((node, tree)) = root.at_path_mut(&path).zip(tree) {
                node.value = tree.value;
            }
        }
    }
    findings
}

fn containers(project: &Project<'_>, compose: &Compose, tree: &YamlNode) -> BTreeMap<String, AppContainer> {
    let root = Value::root(&project.log, tree);
    let keys = root.keys();
    keys.accept(&["version"]);
    let (written, chosen) = (keys.text("name"), project.variable("COMPOSE_PROJECT_NAME"));
    let name = chosen.as_deref().or(written).unwrap_or(project.log.service());
    let sections = Sections {
        project,
        name,
        volumes: volumes::named(keys.get("volumes"), name),
        networks: networks::named(keys.get("networks")),
        secrets: keys.get("secrets"),
        configs: keys.get("configs"),
    };
    let listed = project.variable("COMPOSE_PROFILES").unwrap_or_default();
    let profiles =
        compose.profiles.clone().unwrap_or_else(|| listed.split(',').map(|it| it.trim().to_owned()).collect());
    let (mut read, mut disabled) = (Vec::new(), BTreeSet::new());
    let mut passwords = PasswordCheck { log: &project.log, notes: &project.notes, missing: BTreeSet::new() };
    let services = keys.get("services").map(|it| it.entries()).unwrap_or_default();
    for (name, service) in &services {
        let own = service.keys();
        let copies = container::copies(&own);
        if copies == 0 || !is_enabled(&own, &profiles) {
            disabled.insert(*name);
        } else if read.len() + copies > MAX_CONTAINERS {
            service.unsupported(format!("the application has more than {MAX_CONTAINERS} containers"), "split it");
            break;
        } else {
            let container = container::read(&sections, name, &own);
            passwords.service(service, &container.environment);
            for (content, is_secret) in &secrets::contents(&sections, &own) {
                passwords.content(content, *is_secret);
            }
            read.extend((1..=copies).map(|copy| (*name, copy, options::for_copy(copy, &own, &container))));
            own.finish();
        }
    }
    passwords.volumes(&keys.entries("volumes"));
    passwords.finish();
    keys.refuse(&[("models", "run the model in a container of its own")]);
    keys.finish();
    if read.is_empty() && !project.log.has_errors() {
        root.invalid("the application has no container to run", "add one below `services`, or set `profiles`");
    }
    let mut containers = BTreeMap::new();
    for (name, copy, container) in read {
        let name = if copy == 1 { name.to_owned() } else { format!("{name}.{copy}") };
        containers.insert(name, container);
    }
    missing::check_volumes((&project.log, &project.folder), &project.missing.borrow(), containers.values());
    dependencies::resolve(&mut containers, &services, &disabled);
    containers
}

fn is_enabled(service: &KeyReader<'_>, active: &[String]) -> bool {
    let own = service.get("profiles").map(|it| it.texts()).unwrap_or_default();
    own.is_empty() || active.iter().any(|it| it == "*" || own.contains(&it.as_str()))
}

#[cfg(test)]
mod safety_tests;
#[cfg(test)]
mod tests;
