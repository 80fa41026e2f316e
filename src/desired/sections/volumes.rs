//! The section `volumes` of a spec: the layout, bricks and options of each volume.

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::MapAccess;
use serde::de::value::MapAccessDeserializer;
use serde::{Deserialize, Deserializer, Serialize};

use super::clients::VolumeClient;
use super::schedule::BackupSchedule;
use super::verify::{VerifySchedule, VerifySetting};
use crate::desired::format::options_schema;
use crate::desired::format::short_form::{MapReader, word_or_map};
use crate::desired::migration::Migration;
use crate::model::{AbsPath, InvalidValue, NodeName};
use crate::tools::gluster_options::{self, special};

/// A GlusterFS volume. With `replica`, several bricks have a copy of each file. With `disperse`, files are
/// erasure-coded. With neither, each file is on a single brick and is lost with it.
///
/// ```yaml
/// volumes:
///   data00:
///     replica: 2
///     bricks: [node01:/glvol00/brick, node02:/glvol00/brick]
///     profile: db-workload
///     options: {network.ping-timeout: 20}
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Volume {
    /// The number of bricks in a replica set, including an arbiter. All bricks of a set store the same files. Two
    /// replicas rule out a split-brain only in `lockstep`. For other volumes, prefer `3`, with or without an arbiter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 2))]
    pub replica: Option<u32>,
    /// Write `1` to make the last brick of each replica set an arbiter, which stores file names and metadata but no
    /// data. It prevents split-brain without the disk space of a third copy. Requires `replica: 3`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1))]
    pub arbiter: Option<u32>,
    /// The number of bricks in a disperse set, including redundancy. Each file is erasure-coded and distributed across
    /// the bricks of one set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 3))]
    pub disperse: Option<u32>,
    /// The number of bricks of a disperse set that can fail without data loss. The default is 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub redundancy: Option<u32>,
    /// The bricks. Their order determines the sets: with `replica: 3`, the first three bricks are the first replica
    /// set. The bricks of a set must be on different nodes.
    #[serde(default)]
    pub bricks: Vec<Brick>,
    /// The bricks to take out of the volume: `[node03:/glvol00/brick]`. Move an entry here from `bricks`, and lower
    /// `replica`, remove its whole set, or write a new brick in its place. The files of a set that is removed move to the
    /// other sets first. This needs `--allow destructive`, but deletes no directory. Afterwards, you can delete the
    /// entry.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub absent_bricks: Vec<Brick>,
    /// What is left to do for `absent_bricks`. While it is set, the shape and the bricks are not those of the spec.
    #[serde(skip)]
    pub migration: Option<Box<Migration>>,
    /// The machines that may mount the volume, in addition to the nodes: `[app01, 192.168.7.0/24]`. With `tls`, these are
    /// the names in their certificates. `[]` admits only the nodes, and `["*"]` admits all machines.
    /// Taking access away needs `--allow disruptive`.
    ///
    /// The default is `[]`. If you delete the key, the machines that it listed by name or address stay admitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<Vec<VolumeClient>>,
    /// A group of options for a workload. An option in `options` takes precedence. By default, a volume on which a
    /// service has a database without an image gets `postgresql` or `db-workload`, and any other volume `none`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile: Option<Profile>,
    /// The value of `profile` if the spec has none. It depends on other sections, and on the cluster.
    #[serde(skip)]
    pub profile_by_default: Option<Profile>,
    /// Volume options as `gluster volume info` shows them. If you remove an option from the spec, bricklayer resets
    /// it. It does not change options that were set in another way. `features.shard` is never reset, because large
    /// files would then appear truncated.
    ///
    /// `features.bitrot: on` turns on bitrot detection, and `features.scrub-freq`, `features.scrub-throttle` and
    /// `features.scrub: pause` control its scrubber. bricklayer uses the commands that `gluster` has for them.
    ///
    /// If the spec configures Pacemaker, bricklayer sets `network.ping-timeout` on redundant volumes, unless you do.
    /// The value leaves enough time to fence a lost node.
    #[serde(default)]
    #[schemars(schema_with = "options_schema::schema")]
    pub options: BTreeMap<String, String>,
    /// How much space directories of the volume may use: `{/: 1TB, /projects/web: 50GB}`. It turns on the option
    /// `features.quota`. The directories must exist. To remove a limit, write `none`; a directory that you leave out
    /// keeps its limit. Turning quota off deletes all limits, and needs `--allow disruptive`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "options_schema::schema")]
    pub quota: BTreeMap<String, String>,
    /// Whether two replicas run in lockstep, so that a failover loses no synced write, however long fencing takes.
    /// A write is acknowledged only on both bricks. A node continues alone only after the other one has yielded or is
    /// fenced.
    ///
    /// Requires `replica: 2` on two nodes, fencing, and exactly one mount, in a service with a strict heal gate.
    /// bricklayer sets the options for quorum and self-heal, and a long `network.ping-timeout` unless you set one.
    /// The same holds for `storage.health-check-interval`, because that check would end a brick whose disk is full.
    /// Turning lockstep on restarts nothing. Turning it off restarts the service once, and needs `--allow disruptive`.
    ///
    /// By default, two replicas run in lockstep, and their service only on the nodes with the bricks. If the volume does
    /// not meet the requirements, you have to write `false`, which accepts the risk of a split-brain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lockstep: Option<bool>,
    /// The value of `lockstep` if the spec has none. It depends on other sections, and on the cluster.
    #[serde(skip)]
    pub lockstep_by_default: bool,
    /// When the nodes compare the replicas. With `never`, only `bricklayer volume verify` does. The default is `weekly`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verify: Option<VerifySetting>,
    /// Whether bricks may be on the root file system of a node. Only for trying things out: full bricks then fill up
    /// the root file system. The default is `false`.
    #[serde(default)]
    pub allow_root_partition: bool,
    /// Whether the volume is started. The default is `started`.
    #[serde(default)]
    pub state: VolumeState,
}

impl Volume {
    /// Whether the volume uses the lockstep protocol. Every decision about the protocol starts here.
    pub(crate) fn uses_lockstep(&self) -> bool {
        self.lockstep.unwrap_or(self.lockstep_by_default) && self.state != VolumeState::Absent
    }

    /// When the nodes compare its replicas.
    pub(crate) fn verify_schedule(&self) -> Option<VerifySchedule> {
        match &self.verify {
            _ if self.replica.is_none() || self.state == VolumeState::Absent => None,
            Some(VerifySetting::Never) => None,
            Some(VerifySetting::Scheduled(schedule)) => Some(schedule.clone()),
            None => Some(VerifySchedule { schedule: BackupSchedule::weekly(), rate: None }),
        }
    }

    /// Its bricks, and those that are about to replace some of them.
    pub(crate) fn all_bricks(&self) -> impl Iterator<Item = &Brick> {
        self.bricks.iter().chain(self.incoming_bricks())
    }

    pub(crate) fn incoming_bricks(&self) -> &[Brick] {
        self.migration.as_ref().map_or(&[], |migration| &migration.incoming)
    }

    pub(crate) fn has_brick_on(&self, node: &NodeName) -> bool {
        self.bricks.iter().any(|brick| brick.node == *node)
    }

    /// Whether the volume survives the loss of a brick.
    pub(crate) fn is_redundant(&self) -> bool {
        self.disperse.is_some() || self.replica.is_some_and(|count| count > 1)
    }

    /// Whether clients that cannot reach each other can each write to a different replica, which causes split-brain.
    /// That is so for replicated volumes without client quorum. By default, clients need more than half of the replicas
    /// if there are three or more, but only one of two (`gluster volume set help`, `cluster.quorum-type`). A disperse
    /// set rejects writes if too few bricks are available. With lockstep, only one node at a time may write alone.
    pub(crate) fn may_diverge(&self) -> bool {
        if self.uses_lockstep() {
            return false;
        }
        let (Some(replica @ 2..), None) = (self.replica, self.disperse) else { return false };
        let options = self.configured_options();
        let kind = options.get("cluster.quorum-type").map(|kind| kind.to_ascii_lowercase());
        match kind.as_deref() {
            None => replica == 2,
            Some("auto") => false,
            Some("fixed") => {
                let count = options.get("cluster.quorum-count").and_then(|count| count.parse::<u32>().ok());
                count.is_none_or(|count| u64::from(count) * 2 <= u64::from(replica))
            }
            Some(_) => true,
        }
    }

    /// The configured options: those of the profile and of `quota`, overridden by `options`.
    pub(crate) fn configured_options(&self) -> BTreeMap<String, String> {
        let fits = |(name, value): &(&str, &str)| special::misfit(name, value, self.shape()).is_none();
        let of_profile = self.profile.or(self.profile_by_default).into_iter().flat_map(Profile::options).filter(fits);
        let of_quota = (!self.quota.is_empty()).then_some((special::QUOTA, "on"));
        let implied = of_profile.chain(of_quota).map(|(name, value)| (name.to_owned(), value.to_owned()));
        implied.chain(self.options.clone()).collect()
    }
}

/// Whether a volume is started, stopped or deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum VolumeState {
    /// The volume exists and is started.
    #[default]
    Started,
    /// The volume exists and is stopped.
    Stopped,
    /// The volume is deleted. The files in its bricks remain on the nodes, unless it is the `storage` of a removed
    /// service.
    Absent,
}

/// A group of options for a workload. `db-workload` and `virt` are from `extras/group-*` in the GlusterFS sources.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Profile {
    /// For the files of a database: turns off most caching in clients, and honors direct I/O.
    DbWorkload,
    /// For PostgreSQL: `db-workload` without `features.ctime`, which makes commits faster.
    Postgresql,
    /// For the disk images of virtual machines.
    Virt,
    /// No options, even for a database. The caches of the clients can then lose its writes.
    None,
}

impl Profile {
    pub(crate) fn options(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let groups: &[&[(&str, &str)]] = match self {
            Self::None => &[],
            Self::DbWorkload => &[gluster_options::DB_WORKLOAD],
            Self::Postgresql => &[gluster_options::DB_WORKLOAD, gluster_options::POSTGRESQL],
            Self::Virt => &[gluster_options::VIRT],
        };
        groups.iter().copied().flatten().copied()
    }
}

/// A directory on a node that stores data of a volume.
///
/// ```yaml
/// bricks:
///   - node01:/glvol00/brick
///   - {node: node02, path: /bricks/data00/brick, device: /dev/vdb, filesystem: xfs}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Brick {
    pub node: NodeName,
    pub path: AbsPath,
    /// The block device with the file system of the brick. It is formatted if it is blank.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub device: Option<AbsPath>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub filesystem: Option<Filesystem>,
}

/// The file system of a brick.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Filesystem {
    /// XFS, with the inode size of 512 bytes that GlusterFS recommends.
    #[default]
    Xfs,
    /// ext4.
    Ext4,
}

impl Filesystem {
    /// The name that mkfs and mount use.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Xfs => "xfs",
            Self::Ext4 => "ext4",
        }
    }

    /// The package with the mkfs program for this file system. It has the same name in all supported distributions.
    pub(crate) fn package(self) -> &'static str {
        match self {
            Self::Xfs => "xfsprogs",
            Self::Ext4 => "e2fsprogs",
        }
    }
}

/// A brick for which bricklayer can also format and mount a device.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct BrickMap {
    /// The name of the node: `node01`.
    node: NodeName,
    /// The directory of the brick. Use a directory below a mount point, not the mount point itself:
    /// `/bricks/data00/brick`.
    path: AbsPath,
    /// A block device for the brick: `/dev/vdb`. bricklayer formats it only if it is blank, and mounts it on the parent
    /// directory of `path`. By default, the file system at `path` is used as it is.
    device: Option<AbsPath>,
    /// The file system to create on `device`. The default is `xfs`.
    filesystem: Option<Filesystem>,
}

impl<'de> Deserialize<'de> for Brick {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct BrickReader;
        impl<'de> MapReader<'de, Brick> for BrickReader {
            fn read<A: MapAccess<'de>>(self, mut entries: A) -> Result<Brick, A::Error> {
                if entries.size_hint() == Some(1)
                    && let Some((key, value)) = entries.next_entry::<String, String>()?
                {
                    return Err(single_key_error(&key, &value));
                }
                let BrickMap { node, path, device, filesystem } =
                    BrickMap::deserialize(MapAccessDeserializer::new(entries))?;
                if filesystem.is_some() && device.is_none() {
                    let hint = "add `device: /dev/…`, or remove `filesystem`";
                    return Err(InvalidValue::new("`filesystem` requires a `device`", hint).into_error());
                }
                let filesystem = device.as_ref().map(|_| filesystem.unwrap_or_default());
                Ok(Brick { node, path, device, filesystem })
            }
        }
        word_or_map(deserializer, "`node:/path` or a map with `node` and `path`", parse_brick, BrickReader)
    }
}

/// Why a map with one key is not a brick. Most often it is `node: /path`, which YAML reads as a map.
fn single_key_error<E: serde::de::Error>(key: &str, value: &str) -> E {
    match key {
        "node" if !value.starts_with('/') => E::missing_field("path"),
        "path" | "device" | "filesystem" => E::missing_field("node"),
        _ => {
            let hint = format!("remove the space after the colon: `{key}:{value}`");
            InvalidValue::new(format!("`{key}: {value}` is a map, not a brick"), hint).into_error()
        }
    }
}

fn parse_brick(word: &str) -> Result<Brick, InvalidValue> {
    let not_a_brick = || InvalidValue::new(format!("`{word}` is not a brick"), "write `node:/path`");
    let (node, path) = word.split_once(':').ok_or_else(not_a_brick)?;
    Ok(Brick { node: NodeName::new(node)?, path: AbsPath::as_typed(path)?, device: None, filesystem: None })
}

impl JsonSchema for Brick {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Brick".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let map = generator.subschema_for::<BrickMap>();
        json_schema!({
            "description": concat!(
                "A directory on a node that stores data of a volume: `node:/path`, ",
                "or a map that can also name a `device` to format and mount."
            ),
            "oneOf": [{ "type": "string", "pattern": "^[A-Za-z0-9][A-Za-z0-9_.-]*:(/+[A-Za-z0-9_+@=.-]+)+/*$" }, map]
        })
    }
}
