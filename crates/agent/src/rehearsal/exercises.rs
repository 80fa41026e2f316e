//! Derives the exercises from the CIB, so that they follow what Pacemaker would start.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use roxmltree::{Document, Node};
use serde::{Deserialize, Serialize};

use super::{programs, storage, units};
use crate::error::{Kind, Result};
use crate::system::commands::PROGRAMS;
use crate::system::mounts;

pub const AGENTS: &str = "/usr/lib/ocf/resource.d";

/// Services share the equal ones.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Exercise {
    Agent(PathBuf),
    Program(PathBuf),
    Unit(String),
    MountPoint(PathBuf),
    Firewall,
    LoopDevice,
    Volume(String),
    Mount(String),
}

impl Exercise {
    /// `storage` has the mount points of all services.
    pub fn run(&self, storage: &[PathBuf]) -> Result<()> {
        match self {
            Self::Agent(path) => programs::run_agent(path),
            Self::Program(program) => programs::load(program, storage),
            Self::Unit(unit) => units::load(unit, storage),
            Self::MountPoint(path) => storage::require_mount_point(path, storage),
            Self::Firewall => storage::try_firewall(),
            Self::LoopDevice => storage::attach_loop_device(),
            Self::Volume(volume) => storage::require_volume(volume),
            Self::Mount(volume) => storage::mount_brick(volume),
        }
    }
}

pub struct Needs {
    /// For each service that may run on this node, in the order of a start.
    pub by_service: BTreeMap<String, Vec<Exercise>>,
    /// The mount points of all services. What is below them belongs to the data.
    pub storage: Vec<PathBuf>,
}

impl Needs {
    pub fn of(cib: &str, node: &str) -> Result<Self> {
        let document = Document::parse(cib).map_err(|it| Kind::Other.because(format_args!("the CIB: {it}")))?;
        let all = |name: &'static str| document.descendants().filter(move |it| it.has_tag_name(name));
        let is_own = |name: &str| name == node || Some(name) == node.split('.').next();
        let is_banned = |service: &str| {
            all("rsc_location").any(|it| {
                (it.attribute("rsc"), it.attribute("score")) == (Some(service), Some("-INFINITY"))
                    && it.attribute("node").is_some_and(is_own)
            })
        };
        let services = all("group").filter_map(|it| Some((it.attribute("id")?, it))).filter(|it| !is_banned(it.0));
        let exercises = |group: Node<'_, '_>| group.children().flat_map(of_resource).collect();
        let mounted = all("primitive").filter(|it| parameter(*it, "fstype").is_some() || is_own_agent(*it, "image"));
        Ok(Self {
            by_service: services.map(|(name, group)| (name.to_owned(), exercises(group))).collect(),
            storage: mounted.filter_map(mount_point).collect(),
        })
    }
}

fn parameters<'a>(resource: Node<'a, '_>) -> impl Iterator<Item = (&'a str, &'a str)> {
    let sets = resource.children().filter(|it| it.has_tag_name("instance_attributes"));
    sets.flat_map(|it| it.children()).filter_map(|it| it.attribute("name").zip(it.attribute("value")))
}

fn parameter<'a>(resource: Node<'a, '_>, name: &str) -> Option<&'a str> {
    parameters(resource).find(|it| it.0 == name).map(|it| it.1)
}

fn is_own_agent(resource: Node<'_, '_>, name: &str) -> bool {
    (resource.attribute("provider"), resource.attribute("type")) == (Some("bricklayer"), Some(name))
}

fn mount_point(resource: Node<'_, '_>) -> Option<PathBuf> {
    parameter(resource, "directory").map(|it| mounts::resolve(Path::new(it)))
}

fn of_resource(resource: Node<'_, '_>) -> Vec<Exercise> {
    let [class, provider, kind] = ["class", "provider", "type"].map(|it| resource.attribute(it).unwrap_or_default());
    match class {
        "systemd" => vec![Exercise::Unit(kind.to_owned())],
        "lsb" => vec![Exercise::Program(Path::new("/etc/init.d").join(kind))],
        "ocf" => {
            let agent = Exercise::Agent(Path::new(AGENTS).join(provider).join(kind));
            let named = parameters(resource).map(|it| it.1).filter(|it| is_program(it));
            let programs = named.map(PathBuf::from).chain(helpers(resource)).map(Exercise::Program);
            [agent].into_iter().chain(programs).chain(of_mount(resource)).collect()
        }
        _ => Vec::new(),
    }
}

fn is_program(value: &str) -> bool {
    let folder = Path::new(value).parent().filter(|it| it.starts_with("/usr") && !value.contains(' '));
    folder.is_some_and(|it| it.ends_with("bin") || it.ends_with("sbin") || it == PROGRAMS)
}

/// The programs that an agent runs without a parameter for them.
fn helpers(resource: Node<'_, '_>) -> Vec<PathBuf> {
    match resource.attribute("type") {
        Some("IPaddr2") => vec!["ip".into()],
        Some("pgsql") => {
            // With bricklayer's script in place of `pg_ctl`, only this parameter shows the folder of the server.
            let client = parameter(resource, "psql").filter(|it| it.starts_with("/usr/lib/postgresql/")).map(Path::new);
            let server = client.into_iter().flat_map(|it| ["pg_ctl", "postgres"].map(|name| it.with_file_name(name)));
            server.chain(["su".into()]).collect()
        }
        _ => Vec::new(),
    }
}

fn of_mount(resource: Node<'_, '_>) -> Vec<Exercise> {
    let is_image = is_own_agent(resource, "image");
    let is_volume = is_image || parameter(resource, "fstype") == Some("glusterfs");
    let volume = parameter(resource, "device").and_then(|it| it.rsplit('/').next()).filter(|_| is_volume);
    let Some(volume) = volume else { return Vec::new() };
    let is_local = parameter(resource, "device").is_some_and(|it| it.starts_with("localhost:"));
    let in_lockstep = is_own_agent(resource, "lockstep") || parameter(resource, "lockstep") == Some("true");
    [
        in_lockstep.then(|| Exercise::Agent(Path::new(AGENTS).join("heartbeat/Filesystem"))),
        in_lockstep.then_some(Exercise::Firewall),
        mount_point(resource).map(Exercise::MountPoint),
        // The volume of an adopted service can belong to another pool.
        (in_lockstep || is_image || is_local).then(|| Exercise::Volume(volume.to_owned())),
        Some(Exercise::Mount(volume.to_owned())),
        is_image.then_some(Exercise::LoopDevice),
    ]
    .into_iter()
    .flatten()
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = r#"<cib><configuration><resources>
        <group id="db">
          <primitive class="ocf" provider="bricklayer" type="image"><instance_attributes>
            <nvpair name="device" value="localhost:/data"/><nvpair name="directory" value="/srv/db"/>
          </instance_attributes></primitive>
          <primitive class="ocf" provider="heartbeat" type="pgsql"><instance_attributes>
            <nvpair name="psql" value="/usr/lib/postgresql/15/bin/psql"/><nvpair name="pgdata" value="/srv/db/bin/x"/>
          </instance_attributes></primitive>
          <meta_attributes/>
        </group>
        <group id="web"><primitive class="systemd" type="web"/></group>
      </resources><constraints><rsc_location rsc="web" node="node02" score="-INFINITY"/></constraints></configuration></cib>"#;

    #[test]
    fn a_node_rehearses_each_resource_of_the_services_that_it_may_run() {
        let needs = Needs::of(CIB, "node02.example.org").unwrap();
        let expected = vec![
            Exercise::Agent("/usr/lib/ocf/resource.d/bricklayer/image".into()),
            Exercise::MountPoint("/srv/db".into()),
            Exercise::Volume("data".into()),
            Exercise::Mount("data".into()),
            Exercise::LoopDevice,
            Exercise::Agent("/usr/lib/ocf/resource.d/heartbeat/pgsql".into()),
            Exercise::Program("/usr/lib/postgresql/15/bin/psql".into()),
            Exercise::Program("/usr/lib/postgresql/15/bin/pg_ctl".into()),
            Exercise::Program("/usr/lib/postgresql/15/bin/postgres".into()),
            Exercise::Program("su".into()),
        ];
        assert_eq!((needs.by_service, needs.storage), ([("db".to_owned(), expected)].into(), vec!["/srv/db".into()]));
        assert_eq!(Needs::of(CIB, "node01").unwrap().by_service["web"], [Exercise::Unit("web".into())]);
    }
}
