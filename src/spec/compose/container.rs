//! Reads one service of a Compose file.

use std::collections::BTreeMap;

use super::loader::Project;
use super::value::{KeyReader, Value};
use super::{env_file, labels, networks, options, ports, scalars, secrets, volumes};
use crate::desired::resources::application::{AppContainer, AppHealthCheck, RestartPolicy};

/// systemd ends the stop of the whole application after 90 s.
const LONGEST_STOP_SECONDS: u64 = 80;
const REMOVE: &str = "remove it; in compose.override.yaml, the value `!reset` does that";
const IN_COMMAND: &str = "run it as a container of its own, with `depends_on`";
const NO_GPU: &str = "pass the device with `devices`, such as `/dev/dri`";

/// The sections of the merged files that containers refer to.
pub(super) struct Sections<'a> {
    pub(super) project: &'a Project<'a>,
    /// The name of the project.
    pub(super) name: &'a str,
    pub(super) volumes: volumes::NamedVolumes<'a>,
    pub(super) networks: networks::NamedNetworks,
    pub(super) secrets: Option<Value<'a>>,
    pub(super) configs: Option<Value<'a>>,
}

/// How many containers the service has.
pub(super) fn copies(keys: &KeyReader<'_>) -> usize {
    let of_deploy = keys.get("deploy").and_then(|it| it.keys().get("replicas"));
    keys.get("scale").or(of_deploy).and_then(|it| it.number::<u32>()).map_or(1, |it| it as usize)
}

pub(super) fn read(sections: &Sections<'_>, name: &str, keys: &KeyReader<'_>) -> AppContainer {
    let mut container = AppContainer {
        at: keys.of.path.clone(),
        image: image(keys).unwrap_or_default(),
        command: keys.get("command").and_then(|it| command(&it)),
        entrypoint: keys.get("entrypoint").and_then(|it| command(&it)),
        environment: environment(sections.project, keys),
        user: keys.text("user").filter(|it| !it.is_empty()).map(str::to_owned),
        healthcheck: keys.get("healthcheck").map(|it| healthcheck(&it)).unwrap_or_default(),
        restart: keys.get("restart").and_then(|it| restart(&it)).unwrap_or_default(),
        stop_grace_period: keys.get("stop_grace_period").and_then(|it| grace_period(&it)).unwrap_or(10),
        routes: labels::read(keys),
        ..AppContainer::default()
    };
    if !networks::is_name(name) {
        keys.of.invalid(format!("`{name}` is not a valid name of a service"), "use letters, digits, `-`, `_` and `.`");
    }
    networks::read((&sections.networks, sections.name), name, keys, &mut container);
    ports::read(keys, &mut container);
    volumes::read((sections.project, &sections.volumes), name, keys, &mut container);
    secrets::read(sections.project, [&sections.secrets, &sections.configs].map(Option::as_ref), keys, &mut container);
    options::read(name, keys, &mut container);
    if let Some(deploy) = keys.get("deploy") {
        deployment(&deploy, &mut container);
    }
    // `dependencies` reads the first three, once it has all containers.
    keys.accept(&["depends_on", "links", "volumes_from", "expose"]);
    keys.ignore(&["label_file", "annotations"], "no container can read them, because there is no Docker socket");
    keys.ignore(&["develop", "attach"], "it is only for a terminal of `docker compose`");
    keys.ignore(&["platform"], "each node pulls the image for its own processor");
    keys.ignore(&["pull_refresh_after"], "to pull images again, change `refresh` in the spec");
    keys.ignore(&["external_links"], "reach other services by their addresses");
    keys.refuse(&[("gpus", NO_GPU), ("post_start", IN_COMMAND), ("pre_start", IN_COMMAND), ("pre_stop", IN_COMMAND)]);
    for key in "cgroup_parent credential_spec isolation models provider runtime storage_opt use_api_socket".split(' ') {
        keys.refuse(&[(key, REMOVE)]);
    }
    container
}

fn image(keys: &KeyReader<'_>) -> Option<String> {
    let (build, policy) = (keys.get("build"), keys.get("pull_policy"));
    let is_local = policy.as_ref().and_then(Value::text).is_some_and(|it| ["build", "never"].contains(&it));
    let hint = "build the image, push it to a registry, and name it in `image`";
    match (&build, &policy, keys.get("image")) {
        (Some(build), _, None) => build.unsupported("the nodes build no images", hint),
        (_, Some(policy), _) if is_local => policy.unsupported("each node must pull the image", hint),
        _ => {
            if let Some(build) = build {
                build.differs("`build` has no effect", "the nodes pull `image` from its registry");
            }
            if let Some(policy) = policy.filter(|it| !matches!(it.text(), Some("missing" | "if_not_present"))) {
                policy.differs("an image is pulled only once", "to pull it again, change `refresh` in the spec");
            }
            return keys.required("image")?.parsed("an image such as `postgres:17`", scalars::image);
        }
    }
    None
}

fn command(value: &Value<'_>) -> Option<Vec<String>> {
    if value.is_list() {
        return Some(value.texts().into_iter().map(str::to_owned).collect());
    }
    let (words, is_cut) = value.parsed("a command whose quotes are closed", scalars::words)?;
    if is_cut {
        value.differs("as in Docker, the command ends at `;`, `&`, `|`, `<` or `>`", "write `[sh, -c, 'THE LINE']`");
    }
    Some(words)
}

fn environment(project: &Project<'_>, keys: &KeyReader<'_>) -> BTreeMap<String, String> {
    let mut written = BTreeMap::new();
    for (name, value) in keys.entries("environment") {
        if name.is_empty() || name.starts_with('#') || name.contains(|c: char| c.is_whitespace() || "=\0".contains(c)) {
            value.invalid(
                "this is not the name of a variable",
                "write `NAME: VALUE` in a map, or `- NAME=VALUE` in a list",
            );
        } else if value.node.is_null() {
            let inherited = project.scope_of(value.node).variables.get(name).cloned();
            written.insert(name, inherited.filter(|it| project.has_room_for(it.len(), value.position())));
        } else {
            written.insert(name, value.text().map(str::to_owned));
        }
    }
    let mut all = BTreeMap::new();
    for item in keys.items("env_file") {
        let own = item.is_map().then(|| item.keys());
        let name = own.as_ref().map_or(Some(item.clone()), |it| it.required("path"));
        let is_required = own.as_ref().and_then(|it| it.get("required")).is_none_or(|it| it.flag());
        let format = own.as_ref().and_then(|it| it.get("format"));
        let is_raw = format.and_then(|it| it.parsed("`raw`", |text| (text == "raw").then_some(()))).is_some();
        own.into_iter().for_each(KeyReader::finish);
        let Some((path, name)) = name.and_then(|it| Some((project.path_of(&it)?, it))) else { continue };
        if is_required || project.folder.has_file(&path) {
            let of_project = project.scope_of(name.node).variables;
            let outer = |name: &str| of_project.get(name).or_else(|| written.get(name)?.as_ref()).cloned();
            env_file::read(project, (&path, name.position()), is_raw, &outer, &mut all);
        }
    }
    for (name, value) in written {
        match value {
            Some(value) => all.insert(name.to_owned(), value),
            None => all.remove(name),
        };
    }
    all
}

fn healthcheck(value: &Value<'_>) -> AppHealthCheck {
    let keys = value.keys();
    let time = |key| keys.get(key)?.parsed(scalars::TIME, scalars::milliseconds);
    let test = keys.get("test").and_then(|test| {
        let words = if test.is_list() { test.texts() } else { vec!["CMD-SHELL", test.text()?] };
        if !matches!(words[..], [] | ["NONE", ..] | ["CMD" | "CMD-SHELL", _, ..]) {
            test.invalid("the test must begin with `CMD` or `CMD-SHELL`", "write `[CMD, PROGRAM, ARGUMENT]`");
        }
        Some(words).filter(|it| !it.is_empty())
    });
    let test = if keys.flag("disable") { Some(vec!["NONE"]) } else { test };
    let check = AppHealthCheck {
        test: test.map(|words| words.into_iter().map(str::to_owned).collect()),
        interval: time("interval"),
        timeout: time("timeout"),
        start_period: time("start_period"),
        start_interval: time("start_interval"),
        retries: keys.get("retries").and_then(|it| it.number()),
    };
    keys.finish();
    check
}

const NO_LIMIT: (&str, &str) =
    ("the number of restarts has no limit", "`status` reports a container that keeps failing");

/// Also reads the `condition` of `restart_policy`.
fn restart(value: &Value<'_>) -> Option<RestartPolicy> {
    value.parsed("`always`, `unless-stopped`, `on-failure` or `\"no\"`", |text| match text {
        "no" | "none" => Some(RestartPolicy::Never),
        "" | "on-failure" => Some(RestartPolicy::OnFailure),
        "always" | "unless-stopped" | "any" => Some(RestartPolicy::Always),
        _ => {
            text.strip_prefix("on-failure:")?.parse::<u32>().ok()?;
            value.differs(NO_LIMIT.0, NO_LIMIT.1);
            Some(RestartPolicy::OnFailure)
        }
    })
}

fn grace_period(value: &Value<'_>) -> Option<u64> {
    let seconds = value.parsed(scalars::TIME, scalars::milliseconds)?.div_ceil(1000);
    if seconds > LONGEST_STOP_SECONDS {
        let message = format!("all containers together have {LONGEST_STOP_SECONDS} s to stop");
        value.differs(message, "after that, they are killed, so that the service can move");
    }
    Some(seconds.min(LONGEST_STOP_SECONDS))
}

fn deployment(value: &Value<'_>, container: &mut AppContainer) {
    let keys = value.keys();
    // `copies` has read it.
    keys.accept(&["replicas"]);
    if let Some(policy) = keys.get("restart_policy").map(|it| it.keys()) {
        container.restart = policy.get("condition").and_then(|it| restart(&it)).unwrap_or(RestartPolicy::Always);
        policy.ignore(&["delay", "max_attempts", "window"], "the pause between restarts grows from 1 s to 30 s");
        policy.finish();
    }
    if let Some(resources) = keys.get("resources").map(|it| it.keys()) {
        if let Some(limits) = resources.get("limits").map(|it| it.keys()) {
            for (key, like) in [("memory", "mem_limit"), ("cpus", "cpus"), ("pids", "pids_limit")] {
                options::limit(like, limits.get(key), container);
            }
            limits.finish();
        }
        if let Some(reserved) = resources.get("reservations").map(|it| it.keys()) {
            options::limit("mem_reservation", reserved.get("memory"), container);
            reserved.ignore(&["cpus", "generic_resources"], "it is only for Docker Swarm");
            reserved.refuse(&[("devices", NO_GPU)]);
            reserved.finish();
        }
        resources.finish();
    }
    let of_swarm = ["mode", "endpoint_mode", "labels", "placement", "update_config", "rollback_config"];
    keys.ignore(&of_swarm, "it is only for Docker Swarm");
    keys.finish();
}
