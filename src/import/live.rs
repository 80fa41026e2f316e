//! Reads the configuration of a running cluster, for `import`. Every node answers the same queries in one round trip.

use std::collections::BTreeMap;

use super::existing::{MountTables, Observations};
use super::{Draft, ImportError, SecretFiles, from_sources, installed};
use crate::desired::{Addresses, Algorithm, Corosync, NetworkAddress, Node, QuorumDevice, SshSpec, Tls};
use crate::features::watchdog::sbd::{self, Sbd};
use crate::model::{Address, Command, Interval, NodeName, Outcome, Output, Program, Query, ReadError, Source};
use crate::tools::corosync::{self, Cmap, Keys};
use crate::tools::gluster::quota::{self, DirectoryLimits};
use crate::tools::gluster::{self, Pool};
use crate::tools::gluster_options::{is_on, special};
use crate::tools::pacemaker::{self, Cib};
use crate::tools::xml::Element;
use crate::tools::{mount, node};

/// The queries for each node, in the order of the fields of [`Answers`]. All of them only read.
#[must_use]
pub fn queries() -> Vec<Command> {
    vec![
        Command::reads(Program::Tool("uname"), ["-n"]),
        pacemaker::cib().command,
        corosync::cmap().command,
        gluster::pool().command,
        gluster::volumes().command,
        node::text_of(mount::FSTAB).command,
        mount::gluster_mounts().command,
        sbd::query().command,
        installed::query(),
    ]
}

/// The results of the import queries on one node. A field is `None` if its program is not installed or not running.
#[derive(Clone, Debug)]
pub struct Answers {
    /// The address by which the node was reached.
    pub address: String,
    /// The host name of the node, from `uname -n`.
    name: String,
    cib: Option<(String, Cib)>,
    cmap: Option<Cmap>,
    pool: Option<Pool>,
    volumes: Option<String>,
    mounts: MountTables,
    sbd: Option<Sbd>,
    installed: Vec<(String, String)>,
    /// The limits of each volume with quota, or why they are unknown. They need a second round trip.
    quota: BTreeMap<String, Result<DirectoryLimits, String>>,
}

impl Answers {
    /// Reads the outcomes of [`queries`].
    ///
    /// # Errors
    /// If the node did not answer, or if a program on it failed. A spec would then lack a part of the cluster.
    pub fn read(address: &str, outcomes: &[Outcome]) -> Result<Self, ImportError> {
        let outputs: Result<Vec<&Output>, _> = outcomes.iter().map(Outcome::as_ref).collect();
        let outputs = outputs.map_err(|failure| error(address, failure.to_string(), REACH_EVERY_NODE))?;
        let [name, cib, cmap, pool, volumes, fstab, mounted, watchdog, files] = outputs[..] else {
            return Err(error(address, "it did not answer every query", REACH_EVERY_NODE));
        };
        let existing = parse(address, &gluster::volumes(), volumes)?;
        let with_quota = existing.iter().flatten().filter(|(_, volume)| is_on(&volume.options, special::QUOTA));
        Ok(Self {
            quota: with_quota.map(|(name, _)| (name.clone(), Err("they were not queried".to_owned()))).collect(),
            address: address.to_owned(),
            name: name.stdout.trim().to_owned(),
            cib: parse(address, &pacemaker::cib(), cib)?.map(|parsed| (cib.stdout.clone(), parsed)),
            cmap: parse(address, &corosync::cmap(), cmap)?,
            pool: parse(address, &gluster::pool(), pool)?,
            volumes: existing.map(|_| volumes.stdout.clone()),
            sbd: (sbd::query().read)(watchdog).ok(),
            installed: files.stdout.lines().filter_map(installed::feature).collect(),
            mounts: MountTables {
                fstab: parse(address, &node::text_of(mount::FSTAB), fstab)?.flatten().unwrap_or_default(),
                mounted: parse(address, &mount::gluster_mounts(), mounted)?.unwrap_or_default().into_keys().collect(),
            },
        })
    }

    /// The queries for the quota limits of the volumes that this node has reported.
    #[must_use]
    pub fn quota_queries(&self) -> Vec<Command> {
        self.quota.keys().map(|volume| quota::limits(volume, []).command).collect()
    }

    /// Reads the outcomes of [`Self::quota_queries`].
    pub fn read_quota(&mut self, outcomes: &[Outcome]) {
        for ((volume, limits), outcome) in self.quota.iter_mut().zip(outcomes) {
            let read = |output| (quota::limits(volume, []).read)(output).map_err(|error| error.to_string());
            *limits = outcome.as_ref().map_err(ToString::to_string).and_then(read);
        }
    }

    /// The settings of this node that the spec lacks, each with the reason.
    fn omitted(&self) -> impl Iterator<Item = (String, String)> {
        let is_kept = |name| ["model", "votes", "net.host", "net.algorithm", "net.tls"].contains(&name);
        let keys = self.cmap.iter().flat_map(|cmap| cmap.keys.keys());
        let others = keys.filter(move |key| key.strip_prefix("quorum.device.").is_some_and(|name| !is_kept(name)));
        others.map(|key| (key.clone(), "it stays in corosync.conf".to_owned())).chain(self.installed.clone())
    }

    /// The name of this node in the spec. `None` if there is a Pacemaker cluster, and the node is not a member.
    fn own_name(&self, all: &[Self]) -> Option<NodeName> {
        let members = members(all);
        if members.is_empty() {
            let is_unique = all.iter().filter(|other| short(&other.name) == short(&self.name)).count() == 1;
            let host_name = NodeName::new(short(&self.name)).ok().filter(|_| is_unique);
            return host_name.or_else(|| NodeName::new(self.address.replace(':', "-")).ok());
        }
        // The name of a member is often that of its address in the cluster network, and not its host name.
        let id = self.cmap.as_ref().and_then(|cmap| cmap.own_id);
        let by_id = members.iter().find(|member| id.is_some() && member.id == id);
        let by_address = || members.iter().find(|member| member.addresses.contains(&self.address));
        let by_name = || members.iter().find(|member| short(member.name.as_str()) == short(&self.name));
        by_id.or_else(by_address).or_else(by_name).map(|member| member.name.clone())
    }

    /// The name under which the other members of the trusted pool know this node.
    fn storage_name(&self, all: &[Self]) -> Option<String> {
        let own = &self.pool.as_ref()?.own;
        let mut peers = all.iter().filter_map(|other| other.pool.as_ref()?.peers.get(own));
        peers.find_map(|peer| peer.hostnames.first().cloned())
    }

    fn node(&self, name: &NodeName, all: &[Self]) -> Node {
        let network = |address: Option<String>| Some(NetworkAddress { name: Address::new(address?).ok()?, ip: None });
        let management = Address::new(self.address.as_str()).ok().filter(|address| address.as_str() != name.as_str());
        let default = management.as_ref().map_or(name.as_str(), Address::as_str).to_owned();
        let storage = self.storage_name(all).filter(|storage| *storage != default);
        let cluster = ring(all, name).filter(|ring| ring != storage.as_ref().unwrap_or(&default));
        let addresses = Addresses { management, cluster: network(cluster), storage: network(storage) };
        Node { id: None, disk: None, addresses }
    }
}

const REACH_EVERY_NODE: &str = "import needs every node of the cluster; check that `ssh` reaches it without a password";

fn error(node: &str, message: impl Into<String>, hint: &str) -> ImportError {
    ImportError { file: node.to_owned(), at: None, message: message.into(), hint: hint.to_owned() }
}

/// Parses a node's output for an import query. `None` if the program is not installed or its daemon is stopped.
fn parse<T>(node: &str, query: &Query<T>, output: &Output) -> Result<Option<T>, ImportError> {
    match (query.read)(output) {
        Ok(answer) => Ok(Some(answer)),
        Err(ReadError::NotInstalled(_) | ReadError::Off(_)) => Ok(None),
        Err(failure) => {
            let hint = "log in as root; for a `cluster.conf` or saved output, leave out `--live` and name the files";
            Err(error(node, format!("`{}`: {failure}", query.command), hint))
        }
    }
}

/// A host name without its domain.
fn short(name: &str) -> &str {
    name.split('.').next().unwrap_or_default()
}

/// A member of the Pacemaker cluster.
struct PacemakerMember {
    name: NodeName,
    id: Option<u32>,
    /// The addresses at which to try to reach the member, best first.
    addresses: Vec<String>,
}

fn members(all: &[Answers]) -> Vec<PacemakerMember> {
    let nodes = all.iter().find_map(|node| node.cib.as_ref()?.1.configuration.child("nodes"));
    let nodes = nodes.into_iter().flat_map(|nodes| &nodes.children);
    let member = |node: &Element| {
        let name = NodeName::new(node.get("uname")?).ok()?;
        let addresses = [name.to_string()].into_iter().chain(ring(all, &name)).collect();
        Some(PacemakerMember { name, id: node.id().parse().ok(), addresses })
    };
    nodes.filter(|node| node.get("type").is_none_or(|kind| kind == "member")).filter_map(member).collect()
}

/// The address of a node in Corosync.
fn ring(all: &[Answers], name: &NodeName) -> Option<String> {
    let key = format!("nodelist.node.{name}.ring0_addr");
    all.iter().find_map(|node| node.cmap.as_ref()?.keys.get(&key).cloned())
}

/// The nodes that have not answered yet, each as the addresses that may reach it, best first. These are the members of
/// the Pacemaker cluster, or without one, those of the trusted pool.
#[must_use]
pub fn missing_nodes(all: &[Answers]) -> Vec<Vec<String>> {
    let members = members(all);
    if members.is_empty() {
        let peers = all.first().and_then(|node| node.pool.as_ref()).into_iter().flat_map(|pool| pool.peers.values());
        let missing = peers.filter(|peer| !all.iter().any(|node| peer.hostnames.contains(&node.address)));
        return missing.map(|peer| peer.hostnames.clone()).collect();
    }
    let answered: Vec<NodeName> = all.iter().filter_map(|node| node.own_name(all)).collect();
    members.into_iter().filter(|member| !answered.contains(&member.name)).map(|member| member.addresses).collect()
}

/// The quorum device in the settings of Corosync, or why a spec cannot express it. `None` if there is none.
fn quorum_device(keys: &Keys) -> Option<Result<QuorumDevice, &'static str>> {
    let reason = "the spec has only the model `net` with the algorithm `ffsplit` or `lms`";
    keys.contains_key("quorum.device.model").then(|| net_device(keys).ok_or(reason))
}

fn net_device(keys: &Keys) -> Option<QuorumDevice> {
    let get = |name: &str| keys.get(&format!("quorum.device.{name}")).map(String::as_str);
    let algorithm = match (get("model")?, get("net.algorithm").unwrap_or("ffsplit")) {
        ("net", "ffsplit") => Algorithm::Ffsplit,
        ("net", "lms") => Algorithm::Lms,
        _ => return None,
    };
    let tls = match get("net.tls").unwrap_or(corosync::DEFAULT_TLS) {
        "off" => Tls::Off,
        "required" => Tls::Required,
        _ => Tls::On,
    };
    Some(QuorumDevice { host: Address::new(get("net.host")?).ok()?, algorithm, tls: Some(tls) })
}

/// Imports a running cluster from the answers of all its nodes. The configuration is that of the first node.
///
/// # Errors
/// If neither Pacemaker nor `GlusterFS` runs, or if a node is missing.
pub fn from_nodes(all: &[Answers], transport: SshSpec, secrets: SecretFiles) -> Result<Draft, ImportError> {
    let source = |name: &str, text: &String| Source { name: name.to_owned(), text: text.clone() };
    let cib = all.iter().find_map(|node| node.cib.as_ref()).map(|(text, _)| source("cibadmin -Q", text));
    let volumes =
        all.iter().find_map(|node| node.volumes.as_ref()).map(|text| source("gluster volume info --xml", text));
    let sources: Vec<Source> = cib.into_iter().chain(volumes).collect();
    if sources.is_empty() {
        let first = all.first().map(|node| node.address.as_str()).unwrap_or_default();
        let hint = "start them, or import saved output: `bricklayer import cib.xml volumes.xml`";
        return Err(error(first, "neither Pacemaker nor glusterd is running", hint));
    }
    if let Some(name) = missing_nodes(all).iter().flatten().next() {
        return Err(error(name, "another node answers at this address", REACH_EVERY_NODE));
    }
    let named = || all.iter().filter_map(|node| Some((node.own_name(all)?, node)));
    let token = all.iter().find_map(|node| node.cmap.as_ref()?.keys.get("totem.token").cloned());
    let token = token.and_then(|token| Interval::try_from(format!("{token}ms")).ok());
    let observed = Observations {
        transport,
        nodes: named().map(|(name, node)| (name.clone(), node.node(&name, all))).collect(),
        quorum_device: all.iter().find_map(|node| quorum_device(&node.cmap.as_ref()?.keys)),
        corosync: token.map(|token| Corosync { token: Some(token), ..Corosync::default() }),
        peers: named().filter_map(|(name, node)| Some((node.pool.as_ref()?.own.clone(), name))).collect(),
        mounts: named().map(|(name, node)| (name, node.mounts.clone())).collect(),
        watchdogs: named().filter_map(|(name, node)| Some((name, node.sbd.clone()?))).collect(),
        omitted: all.iter().flat_map(Answers::omitted).collect(),
        quota: all.iter().find(|node| node.volumes.is_some()).map(|node| node.quota.clone()).unwrap_or_default(),
    };
    from_sources(&sources, observed, secrets)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::recorded_output;

    /// Test fixture: one node's output for the import queries. `prefix` selects the node's recorded files.
    fn outputs(host_name: &str, prefix: &str, fstab: &str) -> Vec<Output> {
        let text = |text: &str| Output { status: 0, stdout: text.to_owned(), stderr: String::new() };
        let read = |state: &str, name: &str| recorded_output::read(&format!("{state}/{prefix}{name}.txt"));
        vec![
            text(host_name),
            recorded_output::read("74-empty/cibadmin-Q.txt"),
            read("76-service-started", "corosync-cmapctl"),
            read("22-started", "pool-list"),
            read("22-started", "volume-info"),
            text(fstab),
            text(r#"{"filesystems": [{"target": "/mnt/vol", "source": "node01:/vol"}]}"#),
            text("device\t/dev/watchdog\ntimeout\t5\n"),
            text(""),
        ]
    }

    fn answers(address: &str, outputs: Vec<Output>) -> Result<Answers, ImportError> {
        Answers::read(address, &outputs.into_iter().map(Ok).collect::<Vec<_>>())
    }

    fn import(first: Vec<Output>, second: Vec<Output>) -> Draft {
        let first = answers("2001:db8::1", first).unwrap();
        assert_eq!(missing_nodes(std::slice::from_ref(&first)), [["node02", "192.168.10.12"]]);
        from_nodes(&[first, answers("node02", second).unwrap()], SshSpec::default(), SecretFiles::new("s")).unwrap()
    }

    #[test]
    fn members_and_bricks_are_found_by_their_ids_whatever_their_host_names_are() {
        let mut first = outputs("alpha", "", "");
        first[4].stdout = first[4].stdout.replace("node02:", "192.168.8.12:");
        let spec = import(first, outputs("beta", "node02.", "")).spec;
        assert_eq!(spec.nodes.keys().map(NodeName::as_str).collect::<Vec<_>>(), ["node01", "node02"]);
        assert_eq!(spec.volumes["vol"].bricks[1].node.as_str(), "node02");
    }

    #[test]
    fn a_line_in_fstab_that_apply_would_have_to_mount_is_listed_as_unmanaged() {
        let fstab = "node01:/vol /mnt/vol glusterfs defaults\nnode01:/vol /mnt/rarely glusterfs noauto\n\
                     far:/other /mnt/other glusterfs defaults\n";
        let draft = import(outputs("node01", "", fstab), outputs("node02", "node02.", ""));
        assert_eq!(draft.spec.mounts.values().map(|mount| mount.path.as_str()).collect::<Vec<_>>(), ["/mnt/vol"]);
        let lines = draft.elements.iter().filter(|element| element.file.as_deref() == Some("node01:/etc/fstab"));
        let reasons: Vec<_> = lines.map(|element| (element.line.unwrap(), element.reason.as_deref())).collect();
        assert_eq!(reasons, [(1, None), (2, Some("it is not mounted")), (3, Some("its volume is not in the spec"))]);
    }

    #[test]
    fn the_settings_outside_of_the_cib_are_kept_or_reported() {
        let (mut first, mut second) = (outputs("node01", "", ""), outputs("node02", "node02.", ""));
        let wait = r#"<nvpair id="w" name="stonith-watchdog-timeout" value="90s"/></cluster_property_set>"#;
        first[1].stdout = first[1].stdout.replacen("</cluster_property_set>", wait, 1);
        first[2] = recorded_output::read("92-quorum-device/corosync-cmapctl.txt");
        first[2].stdout += "quorum.device.net.port (str) = 5999\n";
        first[7].stdout = "device\t/dev/watchdog\ntimeout\t35\n".to_owned();
        second[7].stdout = "device\t/dev/watchdog1\ntimeout\t45\nmodule\thpwdt\n".to_owned();
        second[8].stdout = "/etc/bricklayer/\n/etc/bricklayer/backups\n/etc/bricklayer/backups/nightly\n\
                            /etc/bricklayer/tls/ca.pem\n/var/lib/glusterd/secure-access\n\
                            /var/lib/bricklayer/verify/vol/schedule\n"
            .to_owned();
        let draft = import(first, second);
        let own = serde_json::json!({"perNode": {"node02": {"device": "/dev/watchdog1", "module": "hpwdt"}}});
        assert_eq!(serde_json::json!(draft.spec.watchdog), own);
        let reported: Vec<&str> =
            draft.elements.iter().filter(|it| it.file.is_none()).map(|it| it.element.as_str()).collect();
        let expected = [
            "TLS of glusterd",
            "backup nightly",
            "certificate authority",
            "quorum.device.net.port",
            "scheduled comparison of volume vol",
            "wait for the watchdog",
            "watchdog timeout of node02",
        ];
        assert_eq!(reported, expected);
    }

    #[test]
    fn a_query_that_is_refused_is_an_error_and_not_a_cluster_without_pacemaker() {
        let mut refused = outputs("node01", "", "");
        refused[1] = Output { status: 4, stdout: String::new(), stderr: "Permission denied".to_owned() };
        assert_eq!(answers("db1", refused).unwrap_err().to_string(), "db1: `cibadmin -Q`: Permission denied");
    }

    #[test]
    fn the_quorum_device_of_a_running_cluster_is_imported() {
        let read = |name: &str| {
            let cmap = (corosync::cmap().read)(&recorded_output::read(&format!("{name}/corosync-cmapctl.txt")));
            quorum_device(&cmap.unwrap().keys)
        };
        let host = Address::new("admin").unwrap();
        let device = QuorumDevice { host, algorithm: Algorithm::Ffsplit, tls: Some(Tls::Required) };
        assert_eq!(read("92-quorum-device"), Some(Ok(device)));
        assert_eq!(read("76-service-started"), None);
        let keys = [("model", "net"), ("net.host", "admin"), ("net.algorithm", "2nodelms")];
        let keys = keys.map(|(name, value)| (format!("quorum.device.{name}"), value.to_owned()));
        assert!(matches!(quorum_device(&keys.into()), Some(Err(_))));
    }
}
