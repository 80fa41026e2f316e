//! The state of Corosync on each node, and whether a change would cost the cluster its quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::PlanContext;
use super::systemd_units::{self, COROSYNC, PACEMAKER, QDEVICE, Units};
use crate::desired::{QuorumDevice, Spec, corosync_conf};
use crate::model::{NodeName, Observed};
use crate::tools::corosync::{self, AuthKey, Cmap, Keys, QuorumDeviceState};
use crate::tools::systemd::Unit;
use crate::tools::{MARK, node};

/// How many seconds to wait for a vote after corosync-qdevice starts. It tries to connect every eight seconds.
const VOTE_TIMEOUT: f64 = 20.0;

pub(crate) struct CorosyncState<'a> {
    pub(crate) cx: &'a PlanContext<'a>,
    /// The text of `corosync.conf` that every node should have.
    pub(crate) text: Arc<String>,
    /// The settings of the desired `corosync.conf`, by key.
    pub(crate) desired: Arc<Keys>,
    pub(crate) nodes: BTreeMap<&'a NodeName, NodeMembership>,
}

/// The observed Corosync state of one node: its units, configuration file, key and runtime database (cmap).
pub(crate) struct NodeMembership {
    pub(crate) id: u32,
    pub(crate) units: Units,
    pub(crate) conf: Observed<Option<String>>,
    pub(crate) key: Observed<Option<AuthKey>>,
    pub(crate) cmap: Observed<Cmap>,
    /// The state of the quorum device's daemon, if the spec has a quorum device.
    pub(crate) device: Option<Observed<QuorumDeviceState>>,
    /// Whether the node answers at all. True while it has not been queried.
    pub(crate) answers: bool,
}

impl NodeMembership {
    /// The state of the systemd unit `name` on this node. An unknown unit counts as inactive.
    pub(crate) fn unit(&self, name: &str) -> Unit {
        self.units.known().and_then(|units| units.get(name)).cloned().unwrap_or_default()
    }

    /// Whether Corosync was observed to be off. False if that is unknown.
    pub(crate) fn is_off(&self) -> bool {
        matches!(self.cmap, Observed::Pending(_))
    }

    /// Whether bricklayer wrote `corosync.conf`.
    pub(crate) fn is_ours(&self) -> bool {
        self.text().is_some_and(|text| text.starts_with(MARK))
    }

    /// Whether `corosync.conf` is neither from bricklayer nor the example of the package.
    pub(crate) fn is_foreign(&self) -> bool {
        self.text().is_some_and(|text| !text.starts_with(MARK) && !corosync::is_packaged(text))
    }

    /// Whether the node has no configuration of its own yet.
    pub(crate) fn is_new(&self) -> bool {
        self.conf.known().is_some() && self.text().is_none_or(corosync::is_packaged)
    }

    /// Whether Corosync runs with the example configuration of its package.
    pub(crate) fn runs_example(&self) -> bool {
        self.cmap.known().is_some_and(|cmap| corosync::is_example(&cmap.keys))
    }

    /// Whether the quorum device votes for the node. True if the spec has no device, because the daemon is not queried
    /// then.
    fn has_device_vote(&self) -> bool {
        self.device.as_ref().is_none_or(|device| device.known().is_some_and(|device| device.votes))
    }

    pub(crate) fn text(&self) -> Option<&str> {
        self.conf.known()?.as_deref()
    }
}

impl<'a> CorosyncState<'a> {
    /// Queries Corosync on all nodes. `None` if the spec does not use Pacemaker, or if a node has no ID.
    pub(crate) fn observed(cx: &'a PlanContext<'a>) -> Option<Self> {
        let spec = cx.spec;
        if !spec.has_manager() {
            return None;
        }
        let mut nodes = BTreeMap::new();
        for (name, node) in &spec.nodes {
            let membership = NodeMembership {
                id: node.id?,
                units: systemd_units::of_node(cx, name),
                conf: cx.query(name, &node::text_of(corosync::CONF)),
                key: cx.query(name, &corosync::key()),
                cmap: cx.query(name, &corosync::cmap()),
                device: spec.quorum_device.as_ref().map(|_| cx.query(name, &corosync::device())),
                answers: !cx.node_facts(name).is_absent(),
            };
            nodes.insert(name, membership);
        }
        let text = cx.of_spec(corosync_conf::text);
        let desired = cx.memo().call(|text: &Arc<String>| corosync::keys(text), Arc::clone(&text));
        Some(Self { cx, text, desired, nodes })
    }

    pub(crate) fn spec(&self) -> &'a Spec {
        self.cx.spec
    }

    /// Whether the cluster existed before bricklayer managed it: somebody else wrote `corosync.conf` on all nodes that
    /// answer, with the nodes of the spec.
    pub(crate) fn is_adopted(&self) -> bool {
        let ids: BTreeSet<u32> = self.nodes.values().map(|membership| membership.id).collect();
        let is_same = |membership: &NodeMembership| {
            membership.is_foreign()
                && membership.text().is_some_and(|text| corosync::node_ids(&corosync::keys(text)) == ids)
        };
        let mut known = self.nodes.values().filter(|membership| membership.conf.known().is_some()).peekable();
        known.peek().is_some() && known.all(is_same)
    }

    /// The settings of the spec that an adopted `corosync.conf` lacks, by node: `token: 5000`.
    pub(crate) fn missing_settings(&self) -> Vec<(&'a NodeName, String)> {
        let spec = self.spec();
        let token = spec.corosync.as_ref().and_then(|corosync| corosync.token);
        let token = token.map(|token| ("totem.token".to_owned(), token.milliseconds().to_string()));
        let device = spec.quorum_device.iter().flat_map(QuorumDevice::expected_status);
        let device = device.map(|(name, value)| (format!("quorum.device.net.{name}"), value.to_owned()));
        let desired: Vec<(String, String)> = token.into_iter().chain(device).collect();
        let differs = |membership: &NodeMembership| {
            let keys = membership.text().map(corosync::keys)?;
            let now = |key: &str| match key {
                "totem.token" => keys.get(key).map_or(corosync::DEFAULT_TOKEN, String::as_str),
                "quorum.device.net.tls" => keys.get(key).map_or(corosync::DEFAULT_TLS, String::as_str),
                _ => keys.get(key).map_or("", String::as_str),
            };
            let different = desired.iter().filter(|(key, value)| now(key) != value);
            let different = different.map(|(key, value)| format!("{}: {value}", key.rsplit('.').next().unwrap_or(key)));
            Some(different.collect::<Vec<_>>().join(", ")).filter(|all| !all.is_empty())
        };
        self.nodes.iter().filter_map(|(name, membership)| Some((*name, differs(membership)?))).collect()
    }

    pub(crate) fn answering(&self) -> impl Iterator<Item = (&'a NodeName, &NodeMembership)> {
        self.nodes.iter().filter(|(_, membership)| membership.answers).map(|(name, membership)| (*name, membership))
    }

    /// The nodes on which Corosync runs, with what it reports.
    pub(crate) fn running(&self) -> impl Iterator<Item = (&'a NodeName, &Cmap)> {
        self.nodes.iter().filter_map(|(name, membership)| Some((*name, membership.cmap.known()?)))
    }

    /// Whether Corosync was observed to be off on every node.
    pub(crate) fn is_off_everywhere(&self) -> bool {
        self.nodes.values().all(NodeMembership::is_off)
    }

    fn by_id(&self, id: u32) -> Option<&'a NodeName> {
        self.nodes.iter().find(|(_, membership)| membership.id == id).map(|(name, _)| *name)
    }

    fn name_or_id(&self, id: u32) -> String {
        self.by_id(id).map_or_else(|| format!("the node with ID {id}"), ToString::to_string)
    }

    /// The nodes that any node reports as a member.
    pub(crate) fn members(&self) -> BTreeSet<&'a NodeName> {
        let seen = self.running().flat_map(|(_, cmap)| cmap.members.iter());
        seen.filter_map(|id| self.by_id(*id)).collect()
    }

    /// A message about a node that is in the configuration of a running Corosync but not a member.
    pub(crate) fn missing(&self) -> Option<String> {
        self.running().find_map(|(name, cmap)| {
            let id = cmap.nodes().into_iter().find(|id| !cmap.members.contains(id))?;
            Some(format!("{} is not a member of the cluster, as seen by {name}", self.name_or_id(id)))
        })
    }

    /// Whether the other members keep quorum when `node` leaves, according to Corosync on `node`. `None` if that is
    /// unknown.
    pub(crate) fn quorate_without(&self, node: &NodeName) -> Option<bool> {
        let membership = self.nodes.get(node)?;
        if membership.is_off() {
            return Some(true);
        }
        let left = membership.cmap.known()?.without(&[membership.id]);
        let others = || self.nodes.iter().filter(|(name, _)| **name != node);
        Some(left.is_quorate(others().any(|(_, other)| other.has_device_vote())))
    }

    /// Whether `survivor` has quorum once `lost` has failed. The Corosync of `lost` may be dead already, so only that of
    /// `survivor` is asked. `None` if it does not answer.
    pub(crate) fn survives_loss(&self, survivor: &NodeName, lost: &NodeName) -> Option<bool> {
        let membership = self.nodes.get(survivor)?;
        let left = membership.cmap.known()?.without(&[self.nodes.get(lost)?.id]);
        Some(left.is_quorate(membership.has_device_vote()))
    }

    /// Whether the nodes of the spec have quorum after the members with these IDs have left.
    pub(crate) fn stays_quorate_without(&self, leaving: &[u32]) -> bool {
        self.running().any(|(name, cmap)| cmap.without(leaving).is_quorate(self.nodes[name].has_device_vote()))
    }

    /// The node ID of a Corosync member that is not in the spec, and that this run does not retire.
    pub(crate) fn member_not_in_spec(&self) -> Option<u32> {
        let is_retired = |cmap: &Cmap, id: u32| {
            let has_id = |name: &NodeName| cmap.id_of(name.as_str()) == Some(id);
            self.cx.intent.request.is_none() && self.spec().absent.nodes.iter().any(has_id)
        };
        let is_stranger = |cmap, id| self.by_id(id).is_none() && !is_retired(cmap, id);
        self.running().find_map(|(_, cmap)| cmap.members.iter().copied().find(|id| is_stranger(cmap, *id)))
    }

    /// A message and a hint about a quorum device or node that Corosync still has but the spec omits. Does not use the
    /// spec saved in the CIB, which cannot be read while Pacemaker is off.
    pub(crate) fn omitted(&self) -> Option<(String, String)> {
        let files = self.nodes.values().filter(|membership| membership.is_ours()).filter_map(NodeMembership::text);
        let running = self.running().map(|(_, cmap)| cmap.keys.clone());
        let configurations: Vec<Keys> = files.map(corosync::keys).chain(running).collect();
        self.omitted_device(&configurations).or_else(|| self.omitted_node(&configurations))
    }

    fn omitted_device(&self, configurations: &[Keys]) -> Option<(String, String)> {
        let is_in_spec = self.spec().absent.quorum_device || corosync::has_device(&self.desired);
        (!is_in_spec && configurations.iter().any(corosync::has_device)).then(|| {
            let hint = "to remove it, write `quorumDevice: {state: absent}`; to keep it, add it to the spec again";
            ("the quorum device is no longer in the spec".to_owned(), hint.to_owned())
        })
    }

    fn omitted_node(&self, configurations: &[Keys]) -> Option<(String, String)> {
        let is_name = |key: &str| key.starts_with("nodelist.node.") && key.rsplit('.').next() == Some("name");
        let is_in_spec = |name: &str| {
            let mut nodes = self.nodes.keys().copied().chain(&self.spec().absent.nodes);
            nodes.any(|node| node.as_str() == name)
        };
        let mut names = configurations.iter().flatten().filter(|(key, _)| is_name(key)).map(|(_, name)| name);
        let name = names.find(|name| !is_in_spec(name))?;
        let hint = format!(
            "to remove it, write `{name}: {{state: absent}}` below `nodes`; to keep it, add it to the spec again"
        );
        Some((format!("node {name} is no longer in the spec"), hint))
    }

    /// The votes needed for quorum (current, desired), if the new `corosync.conf` raises that number.
    pub(crate) fn quorum_rises(&self) -> Option<(u64, u64)> {
        let desired = corosync::quorum(&self.desired);
        let now = self.running().map(|(_, cmap)| corosync::quorum(&cmap.keys)).min()?;
        (desired > now).then_some((now, desired))
    }

    /// Whether the spec has a quorum device with which no node is configured yet.
    pub(crate) fn gains_device(&self) -> bool {
        let is_desired = |keys: Keys| {
            let mut of_device = self.desired.iter().filter(|(key, _)| key.starts_with("quorum.device.net."));
            of_device.all(|(key, value)| keys.get(key) == Some(value))
        };
        let mut files = self.nodes.values().filter_map(NodeMembership::text).map(corosync::keys);
        corosync::has_device(&self.desired) && !files.any(is_desired)
    }

    /// Whether corosync-qdevice has run on `node` for long enough to get a vote, and has none.
    pub(crate) fn lacks_vote(&self, node: &NodeName) -> bool {
        let (membership, facts) = (&self.nodes[node], self.cx.node_facts(node));
        let is_new =
            facts.known().is_some_and(|facts| membership.unit(QDEVICE).active_for(facts.uptime) < VOTE_TIMEOUT);
        membership.device.as_ref().and_then(Observed::known).is_some_and(|daemon| !daemon.votes) && !is_new
    }

    /// Whether a running member uses a quorum device that the spec removes.
    pub(crate) fn loses_device(&self) -> bool {
        !corosync::has_device(&self.desired) && self.running().any(|(_, cmap)| corosync::has_device(&cmap.keys))
    }

    /// Whether a change of `corosync.conf` has to wait because a member is missing.
    pub(crate) fn must_wait(&self) -> bool {
        (self.quorum_rises().is_some() || self.loses_device()) && self.missing().is_some()
    }

    /// The nodes that `node` lacks for quorum. Empty if it has quorum.
    pub(crate) fn missing_for_quorum(&self, node: &NodeName) -> Vec<&'a NodeName> {
        let membership = &self.nodes[node];
        let cmap = membership.cmap.known().filter(|cmap| !cmap.is_quorate(membership.has_device_vote()));
        cmap.into_iter().flat_map(absent).filter_map(|id| self.by_id(id)).collect()
    }

    /// A node that runs Corosync, but does not see `node` as a member or is not seen by it.
    pub(crate) fn stranger_to(&self, node: &NodeName) -> Option<&'a NodeName> {
        let membership = &self.nodes[node];
        let own = membership.cmap.known()?;
        let is_stranger = |(other, there): &(&NodeName, &Cmap)| {
            !own.members.contains(&self.nodes[other].id) || !there.members.contains(&membership.id)
        };
        self.running().find(is_stranger).map(|(other, _)| other)
    }

    /// Why `node` is not yet in one cluster with all other nodes that run Corosync. `None` if it is.
    pub(crate) fn why_not_joined(&self, node: &NodeName) -> Option<String> {
        let membership = &self.nodes[node];
        for unit in [COROSYNC, PACEMAKER] {
            if !membership.unit(unit).active() {
                return Some(format!("{unit} is not running"));
            }
        }
        let Some(cmap) = membership.cmap.known() else { return Some("Corosync does not answer yet".to_owned()) };
        if let Some(other) = self.stranger_to(node) {
            return Some(format!("it and {other} do not see each other yet"));
        }
        if cmap.is_quorate(membership.has_device_vote()) {
            return None;
        }
        let mut absent: Vec<String> = absent(cmap).map(|id| self.name_or_id(id)).collect();
        let device = self.spec().quorum_device.as_ref().filter(|_| !membership.has_device_vote());
        absent.extend(device.map(|device| device.host.to_string()));
        let absent = absent.join(" and ");
        Some(if cmap.waits_for_all {
            format!("it waits for {absent} to join first")
        } else {
            format!("it has no quorum without {absent}")
        })
    }
}

/// The IDs of the nodes that are in the configuration of a Corosync but not members.
fn absent(cmap: &Cmap) -> impl Iterator<Item = u32> {
    let nodes = cmap.nodes().into_iter();
    nodes.filter(|id| !cmap.members.contains(id))
}

/// A message about a node that is configured in a running Corosync, but is not a member.
pub(crate) fn missing_member(cx: &PlanContext<'_>) -> Option<String> {
    CorosyncState::observed(cx)?.missing()
}

/// Whether the other members keep quorum when `node` leaves. `None` if that is unknown.
pub(crate) fn quorate_without(cx: &PlanContext<'_>, node: &NodeName) -> Option<bool> {
    CorosyncState::observed(cx)?.quorate_without(node)
}

/// The nodes whose Corosync has no quorum before it has seen all others once (`wait_for_all`).
pub(crate) fn waiting_for_all<'a>(cx: &'a PlanContext<'_>) -> impl Iterator<Item = &'a NodeName> {
    let waits = |node: &&NodeName| cx.query(node, &corosync::cmap()).known().is_some_and(|cmap| cmap.waits_for_all);
    cx.spec.nodes.keys().filter(waits)
}
