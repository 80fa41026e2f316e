//! The `secrets` and `configs` of a Compose service. They are only in the memory of the active node.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;

use super::container::Sections;
use super::env_file;
use super::loader::Project;
use super::value::{KeyReader, Value};
use super::volumes::{mode, target};
use crate::desired::resources::application::{AppContainer, AppSecret};

/// The first two values are the sections at the top level.
pub(super) fn read(
    project: &Project<'_>,
    [secrets, configs]: [Option<&Value<'_>>; 2],
    keys: &KeyReader<'_>,
    container: &mut AppContainer,
) {
    for (key, section, folder) in [("secrets", secrets, "/run/secrets"), ("configs", configs, "")] {
        container.secrets.extend(keys.items(key).iter().filter_map(|it| secret(project, (key, section), folder, it)));
    }
}

/// The `content` of the entries that a service uses, each with whether it is in `secrets`.
pub(super) fn contents<'a>(sections: &Sections<'a>, keys: &KeyReader<'_>) -> Vec<(Value<'a>, bool)> {
    let mut all = Vec::new();
    for (key, section) in [("secrets", &sections.secrets), ("configs", &sections.configs)] {
        let items = keys.items(key);
        let is_used = |name: &str| items.iter().any(|it| it.node.get("source").unwrap_or(it.node).is_text(name));
        let used = section.iter().flat_map(Value::entries).filter(|(name, _)| is_used(name));
        all.extend(used.filter_map(|(_, it)| Some((it.keys().get("content")?, key == "secrets"))));
    }
    all
}

/// Reads an item of `secrets` or `configs`. Its default target is in `folder`.
fn secret(
    project: &Project<'_>,
    (key, section): (&str, Option<&Value<'_>>),
    folder: &str,
    value: &Value<'_>,
) -> Option<(String, AppSecret)> {
    let own = value.is_map().then(|| value.keys());
    let get = |key| own.as_ref()?.get(key);
    let name = own.as_ref().map_or(Some(value.clone()), |it| it.required("source")).and_then(|it| it.text());
    let (path, mode) = (get("target").and_then(|it| it.text()), get("mode").and_then(|it| mode(&it)));
    let [uid, gid] = ["uid", "gid"].map(|key| get(key).and_then(|it| it.number()).unwrap_or(0));
    own.into_iter().for_each(KeyReader::finish);
    let (name, path) = (name?, path.or(name)?);
    let Some((_, declared)) = section.into_iter().flat_map(Value::entries).find(|(it, _)| *it == name) else {
        value.invalid(format!("`{key}` at the top level has no `{name}`"), "add it there, with its `file`");
        return None;
    };
    let keys = declared.keys();
    let (file, variable, content) = (keys.get("file"), keys.get("environment"), keys.get("content"));
    keys.accept(&["name", "labels", "external"]);
    keys.refuse(&["driver", "driver_opts", "template_driver"].map(|it| (it, "write `file` instead")));
    keys.finish();
    let bytes = match (file, variable, content) {
        (Some(file), None, None) => {
            let path = project.path_of(&file)?;
            let bytes = project.bytes(&path, file.position())?;
            if let Some(fault) = env_file::open_to_others(project, &path, file.position())
                && key == "secrets"
                && !bytes.is_empty()
            {
                fault.report(&project.log);
            }
            bytes.to_vec()
        }
        (None, Some(variable), None) => {
            let variables = project.scope_of(variable.node).variables;
            let faults = project.notes.faults_of(variable.text()?);
            faults.iter().filter(|_| key == "secrets").for_each(|it| it.report(&project.log));
            variable.parsed("the name of a variable in .env", |it| variables.get(it).cloned())?.into_bytes()
        }
        (None, None, Some(content)) => content.text()?.into(),
        _ => {
            declared
                .unsupported(format!("{name} needs one source"), "write one of `file`, `environment` and `content`");
            return None;
        }
    };
    if key == "secrets" {
        project.secrets.borrow_mut().insert(String::from_utf8_lossy(&bytes).trim().to_owned());
    }
    let path = if path.starts_with('/') { path.to_owned() } else { format!("{folder}/{path}") };
    let secret = AppSecret { base64: BASE64.encode(&bytes), mode: mode.unwrap_or(0o444), uid, gid };
    Some((target(value, &path)?, secret)).filter(|_| project.has_room_for(bytes.len(), value.position()))
}
