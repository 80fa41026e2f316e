//! The desired state of a cluster: the types of its spec, with a file for each section, and the rules for a valid spec.
//!
//! The code here never queries a node, so that observation and planning can both use it.

pub(crate) mod agent_secrets;
pub(crate) mod brick_mounts;
pub(crate) mod conditions;
pub(crate) mod corosync_conf;
pub(crate) mod database;
pub(crate) mod fence_choices;
pub(crate) mod fence_coverage;
pub(crate) mod fence_ids;
pub(crate) mod format;
pub(crate) mod generated_files;
pub(crate) mod heal_gates;
pub(crate) mod ipv6;
pub mod lockstep;
mod lookups;
pub(crate) mod migration;
pub(crate) mod mount_unit;
pub(crate) mod other_databases;
pub(crate) mod pacemaker_ids;
pub(crate) mod packages;
pub(crate) mod resources;
pub(crate) mod roles;
pub(crate) mod rules;
pub(crate) mod saved_spec;
pub(crate) mod sections;
pub(crate) mod shared_folders;
pub(crate) mod single_container;
pub(crate) mod subjects;
mod target_role;
pub mod timing;
pub(crate) mod volume_shape;

use std::collections::BTreeMap;
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Serialize;

use crate::model::{
    AccountName, BackupName, ChannelName, ClusterName, DomainName, FenceDeviceName, Finding, Findings, MountName,
    NodeName, ServiceName, VolumeName, WrittenText,
};
use format::reader::SectionReader;
use sections::absent::OrAbsent;

pub use rules::check_all;
pub(crate) use rules::{check_fence_options, check_measured, secrets};
pub use sections::absent::Absent;
pub use sections::accounts::Account;
pub use sections::api_version::ApiVersion;
pub use sections::backups::Backup;
pub use sections::controls::ControlsSpec;
pub use sections::corosync::{Algorithm, Corosync, QuorumDevice, Start, Tls};
pub use sections::exceptions::{Exception, Exceptions};
pub use sections::failover_domains::FailoverDomain;
pub use sections::fencing::{FenceDevice, FenceLevels, Fencing, SmartPlugs};
pub use sections::hosts::Hosts;
pub use sections::mounts::{Mount, MountState};
pub use sections::nodes::{Addresses, NetworkAddress, Node};
pub use sections::notify::Channel;
pub(crate) use sections::services::FileAccess;
pub use sections::services::{
    Cidr, HealGate, Ip, Lsb, MountResource, Ocf, Operations, Recovery, Resource, Service, ServiceState, Systemd,
    Timeouts,
};
pub use sections::state::ClusterState;
pub use sections::tls::TlsSpec;
pub use sections::transport::{SshSpec, TransportSpec};
pub use sections::volumes::{Brick, Filesystem, Profile, Volume, VolumeState};
pub use sections::watchdog::Watchdog;
pub use sections::witness::Witness;

/// The desired state of one cluster: its nodes, GlusterFS volumes and mounts, and highly available services.
///
/// bricklayer changes only what the spec contains. An object that you leave out keeps running as it is, and `plan` and
/// `status` list it. To remove an object, set its `state` to `absent`. No other key is needed then.
///
/// Corosync and Pacemaker are configured only if the spec has one of the sections `corosync`, `quorumDevice`,
/// `fenceDevices`, `fenceLevels`, `watchdog`, `witness`, `failoverDomains` and `services`.
///
/// Paths of local files are relative to the spec. Durations have a unit: `500ms`, `20s` or `3m`. Unknown and duplicate
/// keys are errors. The format is YAML 1.2, which has anchors and aliases, but no merge keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Spec {
    /// The version of the spec format: `bricklayer/v1`.
    pub api_version: ApiVersion,
    /// The name of the cluster: `db01`. No other spec may use the same name.
    pub cluster: ClusterName,
    /// `state: absent` removes the whole cluster from its nodes. The default is `present`.
    #[serde(default)]
    pub state: ClusterState,
    /// How bricklayer connects to the nodes.
    pub transport: TransportSpec,
    /// Who adds the node names to `/etc/hosts`. The default is `unmanaged`.
    #[serde(default)]
    pub hosts: Hosts,
    /// By default, all traffic of GlusterFS is encrypted, and the databases accept TLS. bricklayer creates and renews the
    /// certificates. `tls: false` turns that off. Turning it on or off pauses a running cluster, and needs
    /// `--allow disruptive`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsSpec>,
    /// Whether the default of `tls` does not apply, because the pool has to stay as it is.
    #[serde(skip)]
    pub tls_stays: bool,
    /// `controls: true` puts bricklayer itself on each node. The nodes then correct drift and serve a status page, and
    /// root can run every command there. If you leave the key out, they keep doing so. `false` removes bricklayer from
    /// them, and needs `--allow overwrite`. The nodes store the spec with its secrets in either case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controls: Option<ControlsSpec>,
    /// Builds of the agent for nodes with another processor than this computer, relative to the spec:
    /// `[./bricklayer-agent-arm64]`. Each package of this version of bricklayer has one, as
    /// `/usr/lib/bricklayer/bricklayer-agent`. A file is needed only while a node lacks the agent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub agents: Vec<PathBuf>,
    /// The nodes of the cluster, by name.
    #[schemars(with = "BTreeMap<NodeName, OrAbsent<Node>>")]
    pub nodes: BTreeMap<NodeName, Node>,
    /// When an unreachable node counts as lost, and when a node joins the cluster after a reboot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub corosync: Option<Corosync>,
    /// A host outside the cluster with an additional vote, for an even number of nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<OrAbsent<QuorumDevice>>")]
    pub quorum_device: Option<QuorumDevice>,
    /// Options of the whole trusted pool, as `gluster volume set all` accepts them:
    /// `{cluster.server-quorum-ratio: 60%}`. An option that you leave out keeps its value.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "format::options_schema::schema")]
    pub pool_options: BTreeMap<String, String>,
    /// The GlusterFS volumes, by name.
    #[serde(default)]
    pub volumes: BTreeMap<VolumeName, Volume>,
    /// The mounts of volumes, by name.
    #[serde(default)]
    #[schemars(with = "BTreeMap<MountName, OrAbsent<Mount>>")]
    pub mounts: BTreeMap<MountName, Mount>,
    /// Fencing by a smart plug for each node.
    #[serde(default, skip_serializing)]
    #[schemars(with = "Option<OrAbsent<SmartPlugs>>")]
    pub(crate) smart_plugs: Option<SmartPlugs>,
    /// The fence devices, by name. They switch off lost nodes, so that other nodes can safely take over their services.
    #[serde(default)]
    #[schemars(with = "BTreeMap<FenceDeviceName, OrAbsent<FenceDevice>>")]
    pub fence_devices: BTreeMap<FenceDeviceName, FenceDevice>,
    /// The order in which the fence devices of a node are tried, as a list of levels: `{node01: [[bmc], [pdu]]}`.
    /// All devices of a level must succeed. Only needed for nodes with more than one fence device.
    #[serde(default)]
    #[schemars(with = "BTreeMap<NodeName, OrAbsent<Vec<Vec<FenceDeviceName>>>>")]
    pub fence_levels: FenceLevels,
    /// Fencing by the watchdog of each node, alone or after all fence devices have failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<OrAbsent<Watchdog>>")]
    pub watchdog: Option<Watchdog>,
    /// A third computer that gives two nodes fencing without a fence device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<OrAbsent<Witness>>")]
    pub witness: Option<Witness>,
    /// Turns fencing off, for clusters whose data may be lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fencing: Option<Fencing>,
    /// The failover domains, by name. They restrict on which nodes a service may run, and in which order it prefers
    /// them.
    #[serde(default)]
    #[schemars(with = "BTreeMap<DomainName, OrAbsent<FailoverDomain>>")]
    pub failover_domains: BTreeMap<DomainName, FailoverDomain>,
    /// The users and groups that have the same ids on all nodes, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub accounts: BTreeMap<AccountName, Account>,
    /// The services, by name. Pacemaker runs each service on one node at a time and moves it if that node fails.
    #[serde(default)]
    pub services: BTreeMap<ServiceName, Service>,
    /// The backups, by name. Replicas do not help after a wrong `DROP TABLE`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "BTreeMap<BackupName, OrAbsent<Backup>>")]
    pub backups: BTreeMap<BackupName, Backup>,
    /// The channels for notifications, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "BTreeMap<ChannelName, OrAbsent<Channel>>")]
    pub notify: BTreeMap<ChannelName, Channel>,
    /// The rules that the cluster breaks on purpose, each with the reason: `{set-on-one-node: "a test cluster"}`.
    /// `bricklayer validate` then warns about them instead of reporting errors. It prints the name of each in brackets.
    ///
    /// With `no-fencing`, bricklayer leaves the fencing of the cluster as it is. To turn it off, use `fencing`.
    #[serde(default, skip_serializing_if = "Exceptions::is_empty")]
    pub exceptions: Exceptions,
    /// The objects with `state: absent`.
    #[serde(skip)]
    pub absent: Absent,
    /// The findings of the spec that are errors only for what is not deployed yet.
    #[serde(skip)]
    pub(crate) errors_if_new: Vec<Finding>,
    #[serde(skip)]
    pub written: WrittenText,
}

impl Spec {
    /// Creates a spec with empty sections, for `import` to fill in.
    pub(crate) fn new(cluster: ClusterName, transport: TransportSpec) -> Self {
        Self {
            api_version: ApiVersion::V1,
            cluster,
            state: ClusterState::default(),
            transport,
            hosts: Hosts::default(),
            tls: None,
            tls_stays: false,
            controls: None,
            agents: Vec::new(),
            nodes: BTreeMap::new(),
            pool_options: BTreeMap::new(),
            volumes: BTreeMap::new(),
            mounts: BTreeMap::new(),
            corosync: None,
            quorum_device: None,
            smart_plugs: None,
            fence_devices: BTreeMap::new(),
            fence_levels: BTreeMap::new(),
            watchdog: None,
            witness: None,
            fencing: None,
            failover_domains: BTreeMap::new(),
            accounts: BTreeMap::new(),
            services: BTreeMap::new(),
            backups: BTreeMap::new(),
            notify: BTreeMap::new(),
            exceptions: BTreeMap::new(),
            absent: Absent::default(),
            errors_if_new: Vec::new(),
            written: WrittenText::default(),
        }
    }

    /// Reads all sections. Placeholders replace invalid nodes and volumes, so that references to them are valid.
    pub(crate) fn read(reader: &mut impl SectionReader) -> Self {
        let absent = Absent::read(reader);
        let mut spec = Self {
            api_version: reader.required("apiVersion", "write `apiVersion: bricklayer/v1`").unwrap_or(ApiVersion::V1),
            cluster: reader.required("cluster", "write `cluster: NAME`").unwrap_or_else(placeholder_name),
            state: reader.optional("state").unwrap_or_default(),
            transport: reader.required("transport", TransportSpec::HINT).unwrap_or(TransportSpec::Simulated),
            hosts: reader.optional("hosts").unwrap_or_default(),
            tls: reader.optional("tls"),
            tls_stays: false,
            controls: reader.optional("controls"),
            agents: reader.optional("agents").unwrap_or_default(),
            nodes: reader.objects("nodes", Some(Node::default)),
            pool_options: reader.optional("poolOptions").unwrap_or_default(),
            volumes: reader.objects("volumes", Some(Volume::default)),
            mounts: reader.objects("mounts", None),
            corosync: reader.optional("corosync"),
            quorum_device: reader.optional("quorumDevice"),
            smart_plugs: reader.optional("smartPlugs"),
            fence_devices: reader.objects("fenceDevices", None),
            fence_levels: reader.objects("fenceLevels", None),
            watchdog: reader.optional("watchdog"),
            witness: reader.optional("witness"),
            fencing: reader.optional("fencing"),
            failover_domains: reader.objects("failoverDomains", None),
            accounts: reader.optional("accounts").unwrap_or_default(),
            services: reader.objects("services", None),
            backups: reader.objects("backups", None),
            notify: reader.objects("notify", None),
            exceptions: reader.optional("exceptions").unwrap_or_default(),
            absent,
            errors_if_new: Vec::new(),
            written: WrittenText::default(),
        };
        spec.drop_absent_nodes();
        spec
    }

    /// Removes the references to nodes with `state: absent`, so that retiring a node takes one line. Their bricks stay,
    /// and are reported as errors.
    pub(crate) fn drop_absent_nodes(&mut self) {
        let Absent { nodes: retired, fence_devices: removed, .. } = &mut self.absent;
        self.fence_levels.retain(|node, _| !retired.contains(node));
        self.fence_devices.retain(|name, device| {
            let had_targets = device.targets().next().is_some();
            device.plugs.retain(|node, _| !retired.contains(node));
            device.per_node.retain(|node, _| !retired.contains(node));
            let is_unused = had_targets && device.targets().next().is_none();
            removed.extend(is_unused.then(|| name.clone()));
            !is_unused
        });
        if let Some(watchdog) = &mut self.watchdog {
            watchdog.per_node.retain(|node, _| !retired.contains(node));
        }
        for domain in self.failover_domains.values_mut() {
            domain.nodes.retain(|node, _| !retired.contains(node));
        }
        for nodes in self.mounts.values_mut().filter_map(|mount| mount.nodes.as_mut()) {
            nodes.retain(|node| !retired.contains(node));
        }
    }

    /// Runs the checks that need only one section. Rules that look at other sections too are in `rules/`.
    fn check_sections(&self, findings: &mut Findings) {
        self.transport.check(findings);
    }
}

fn placeholder_name() -> ClusterName {
    ClusterName::new("unread").expect("`unread` is a valid cluster name")
}
