//! The resource `mount`: Pacemaker mounts a volume on the node of the service.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::resource_type::{
    FileAccess, FromWord, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts, heartbeat,
};
use crate::desired::ipv6::mount_option;
use crate::desired::sections::mounts::Mount;
use crate::desired::sections::volumes::Volume;
use crate::model::{Agent, InvalidValue, MountName, NodeName, ResourceId, ServiceName, SpecPath, single_quoted};
use crate::tools::mount::{BACKUP_SERVERS, backup_servers};
use crate::tools::node::helpers::{self, Helper};

/// The provider and the type of the resource agent that mounts a volume in lockstep.
pub(crate) const LOCKSTEP_AGENT: (&str, &str) = ("bricklayer", "lockstep");

/// The same for the agent that mounts the image on a volume, and the program that it runs.
pub(crate) const IMAGE_AGENT: (&str, &str) = ("bricklayer", "image");
pub(crate) const IMAGE_PROGRAM: &str = "/usr/local/lib/bricklayer/image";

pub(crate) fn lockstep_agent() -> Agent {
    Agent::Ocf(LOCKSTEP_AGENT.0.to_owned(), LOCKSTEP_AGENT.1.to_owned())
}

/// A mount from the section `mounts`. Pacemaker mounts it only on the node on which the service runs. To set timeouts,
/// write a map instead of the name:
///
/// ```yaml
/// resources:
///   - mount: {name: gldata00, timeouts: {start: 2m}}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct MountResource {
    /// The name of the mount in `mounts`.
    pub name: MountName,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the resource
    /// type: `service01-mount`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// How long operations on the mount may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

impl FromWord for MountResource {
    type Word = MountName;
    const EXPECTED: &'static str = "the name of a mount, or a map with `name`";
    fn from_word(word: &str) -> Result<Self, InvalidValue> {
        let name = MountName::new(word)?;
        Ok(Self { name, id: None, timeouts: Timeouts::default() })
    }
}

impl MountResource {
    /// The `Filesystem` agent and its parameters. The mount uses the local glusterd, and the nodes with bricks as
    /// backup volfile servers. Other nodes are not listed: Pacemaker restarts the service when the list changes, so
    /// adding a node would interrupt it.
    ///
    /// A lockstep volume has an agent that wraps `Filesystem`. Its client uses only the local glusterd, because the
    /// daemon changes the quorum there.
    fn agent_for(&self, storage: StorageSections<'_>, in_lockstep: bool) -> (Agent, BTreeMap<String, String>) {
        let mut agent = heartbeat("Filesystem");
        let Some(mount) = storage.mounts.get(&self.name) else { return (agent, BTreeMap::new()) };
        if mount.uses_image() {
            return image_agent(storage, mount, in_lockstep);
        }
        let mut options = mount.options.clone();
        if in_lockstep {
            agent = lockstep_agent();
        } else if !options.iter().any(|option| option.starts_with(BACKUP_SERVERS)) && storage.nodes.len() > 1 {
            let bricks = storage.volumes.get(&mount.volume).map_or(&[][..], |volume| &volume.bricks);
            let has_brick = |node: &NodeName| bricks.iter().any(|brick| brick.node == *node);
            let servers = storage.nodes.iter().filter(|(name, _)| has_brick(name));
            options.push(backup_servers(servers.map(|(name, node)| node.storage(name))));
        }
        if let Some(family) = mount_option(storage.nodes).filter(|it| !in_lockstep && !options.contains(it)) {
            // GlusterFS 10 uses only the last `xlator-option`, which must be that of the spec.
            options.insert(0, family);
        }
        (agent, parameters(mount, &options))
    }
}

fn parameters(mount: &Mount, options: &[String]) -> BTreeMap<String, String> {
    BTreeMap::from([
        ("device".to_owned(), format!("localhost:/{}", mount.volume)),
        ("directory".to_owned(), mount.path.to_string()),
        ("fstype".to_owned(), "glusterfs".to_owned()),
        ("options".to_owned(), options.join(",")),
    ])
}

/// Only the options for the log apply to the client of an image. The others are about files.
fn image_agent(storage: StorageSections<'_>, mount: &Mount, in_lockstep: bool) -> (Agent, BTreeMap<String, String>) {
    let options = mount.options.iter().flat_map(|it| it.split(',')).filter(|it| it.starts_with("log-"));
    let mut parameters = parameters(mount, &options.map(str::to_owned).collect::<Vec<_>>());
    parameters.insert("lockstep".to_owned(), in_lockstep.to_string());
    if storage.services.is_shared(mount) {
        parameters.insert("wsync".to_owned(), "true".to_owned());
    }
    (Agent::Ocf(IMAGE_AGENT.0.to_owned(), IMAGE_AGENT.1.to_owned()), parameters)
}

impl ResourceType for MountResource {
    fn label(&self) -> &'static str {
        "mount"
    }

    /// `Filesystem` refuses to run without `modprobe`, even if it loads no module.
    fn helpers(&self) -> &'static [Helper] {
        &[helpers::MODPROBE]
    }

    /// The timeouts that the `Filesystem` agent recommends. The minimum derived from the ping-timeout is usually
    /// longer.
    fn default_operations(&self) -> Operations {
        Operations::seconds(60, 60, 60, 20)
    }

    fn secrets(&self, _: &SpecPath) -> Vec<LocatedSecret<'_>> {
        Vec::new()
    }

    fn forget_secrets(&mut self) {}

    fn file_access(&self) -> FileAccess {
        FileAccess::Always
    }

    fn agent(&self, storage: StorageSections<'_>, _: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        let volume = storage.mounts.get(&self.name).and_then(|mount| storage.volumes.get(&mount.volume));
        self.agent_for(storage, volume.is_some_and(Volume::uses_lockstep))
    }

    fn manual_start(&self, storage: StorageSections<'_>, _: &ServiceName) -> Option<String> {
        let mount = storage.mounts.get(&self.name)?;
        if mount.uses_image() {
            return Some(format!("{IMAGE_PROGRAM} mount {} {}", mount.volume, mount.path));
        }
        let options: Vec<String> = mount_option(storage.nodes).into_iter().chain(mount.options.clone()).collect();
        let options =
            if options.is_empty() { String::new() } else { format!(" -o {}", single_quoted(&options.join(","))) };
        Some(format!("mount -t glusterfs{options} localhost:/{} {}", mount.volume, mount.path))
    }
}
