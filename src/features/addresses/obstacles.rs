//! Why the cluster would not start with the addresses of the spec. This is checked before it stops.

use std::collections::BTreeSet;

use super::state::{StoredAddresses, desired_links, links_in, text_of};
use crate::desired::ipv6::has_ipv6_storage;
use crate::desired::{Exception, corosync_conf};
use crate::features::ipv6::glusterd::{self, AddressFamily};
use crate::features::ipv6::obstacles::has_version_11;
use crate::model::{Blocked, Cause, Next, NodeName};
use crate::observed::addresses::{current_ips, desired_ips, has_ip, missing_address};
use crate::tools::corosync::links::Links;
use crate::tools::gluster::names::is_valid_host;
use crate::tools::node::host::Ports;
use crate::tools::node::{self, PortState};
use crate::tools::{MARK, corosync};

fn refused(because: impl Into<String>, hint: impl Into<String>) -> Blocked {
    Blocked::new(Cause::Refused, because, hint)
}

impl StoredAddresses<'_> {
    pub(crate) fn obstacle(&self) -> Option<Blocked> {
        let checks = [Self::of_pool, Self::of_corosync, Self::of_host_name, Self::of_addresses, Self::of_ports];
        checks.iter().find_map(|check| self.stores.keys().find_map(|node| check(self, node)))
    }

    fn other_nodes(&self, because: String) -> Blocked {
        let apply = self.cx.suggest(Next::Apply);
        refused(because, format!("add or remove nodes first: write the old addresses, and run {apply}"))
    }

    fn of_pool(&self, node: &NodeName) -> Option<Blocked> {
        let (spec, store) = (self.cx.spec, &self.stores[node]);
        if let Some(because) = &store.unmovable {
            return Some(refused(because, "it would keep the old addresses, so finish or remove it first"));
        }
        let peers = store.peers.iter().filter_map(|(uuid, hosts)| Some((uuid, hosts.first()?)));
        let mut hosts = peers.chain(store.volumes.values().flatten().map(|brick| (&brick.uuid, &brick.host)));
        if let Some((_, host)) = hosts.find(|(uuid, _)| !self.by_uuid.contains_key(*uuid)) {
            return Some(self.other_nodes(format!("the pool has the member {host}, which is no node of the spec")));
        }
        let lacks_peers = !spec.volumes.is_empty() && store.peers.len() + 1 < spec.nodes.len();
        lacks_peers.then(|| self.other_nodes(format!("{node} is not in a pool with all nodes of the spec")))
    }

    fn conf(&self, node: &NodeName) -> Option<String> {
        self.cx.spec.has_manager().then(|| text_of(self.cx, node, corosync::CONF).ok())?
    }

    fn of_corosync(&self, node: &NodeName) -> Option<Blocked> {
        let (cx, conf) = (self.cx, self.conf(node)?);
        let links = links_in(&conf);
        if conf.starts_with(MARK) || conf.is_empty() || corosync::is_packaged(&conf) {
            let members = |links: &Links| links.values().flat_map(|it| it.keys().cloned()).collect::<BTreeSet<_>>();
            let because = format!("{} on {node} has other nodes than the spec", corosync::CONF);
            return (members(&links) != members(&desired_links(cx))).then(|| self.other_nodes(because));
        }
        let is_gone = |host: &&String| {
            desired_ips(cx, node, host).is_some_and(|ips| ips.iter().all(|ip| has_ip(cx, node, *ip) == Some(false)))
        };
        let gone = links.values().filter_map(|link| link.get(node.as_str())).find(is_gone)?;
        let because = format!("{} has the address {gone}, which {node} no longer has", corosync::CONF);
        Some(refused(because, "bricklayer did not write that file, so edit it on all nodes"))
    }

    fn of_host_name(&self, node: &NodeName) -> Option<Blocked> {
        let (cx, host) = (self.cx, self.cx.spec.storage_of(node));
        self.stores[node].own.as_ref()?;
        if !is_valid_host(host) {
            return Some(refused(format!("GlusterFS refuses the name `{host}`"), "write an IP address instead"));
        }
        let uses_ipv6 = cx.query(node, &glusterd::families()).known()?.configured? == AddressFamily::Ipv6;
        let ips = desired_ips(cx, node, host).filter(|ips| !ips.is_empty())?;
        if ips.iter().all(|ip| ip.is_ipv6() != uses_ipv6) || (has_ipv6_storage(&cx.spec.nodes) && !uses_ipv6) {
            let family = if uses_ipv6 { "IPv6" } else { "IPv4" };
            let because = format!("the pool uses {family}, and bricklayer cannot change that");
            return Some(refused(because, format!("give all nodes {family} addresses as `storage`")));
        }
        let because = format!("GlusterFS 11 cannot start a brick on the address {host}");
        let hint = format!("write `storage: {{name: {node}-storage, ip: \"{host}\"}}` and `hosts: managed`");
        (host.contains(':') && has_version_11(cx.node_facts(node).known()?)).then(|| refused(because, hint))
    }

    /// The addresses of `node` in the links that bricklayer writes.
    fn links<'n>(&'n self, node: &'n NodeName) -> Vec<&'n str> {
        let is_ours = self.conf(node).is_some_and(|conf| conf.starts_with(MARK));
        if is_ours { corosync_conf::links(self.cx.spec, node) } else { Vec::new() }
    }

    fn of_addresses(&self, node: &NodeName) -> Option<Blocked> {
        let missing = |viewer: &NodeName| {
            // GlusterFS works on a node that resolves its own name to the loopback interface.
            let resolves_itself = || {
                let resolved = self.cx.query(node, &node::names([self.cx.spec.storage_of(node)]));
                resolved.known().is_some_and(|all| all.values().flatten().any(|ip| ip.starts_with("127.")))
            };
            let storage = (viewer != node || !resolves_itself()).then(|| self.cx.spec.storage_of(node));
            self.links(node).into_iter().chain(storage).find_map(|host| missing_address(self.cx, viewer, node, host))
        };
        self.stores.keys().copied().find_map(missing)
    }

    /// A port without a program must refuse the connection. Corosync never answers, so its current links are left out.
    fn of_ports(&self, node: &NodeName) -> Option<Blocked> {
        let (cx, spec) = (self.cx, self.cx.spec);
        let viewer = self.stores.keys().find(|other| **other != node)?;
        if spec.exceptions.contains_key(&Exception::ClosedPort) {
            return None;
        }
        let now = links_in(&self.conf(node).unwrap_or_default());
        let is_new = |(number, host): &(u8, &str)| {
            let old = now.get(number).and_then(|link| link.get(node.as_str()));
            old.is_none_or(|old| current_ips(cx, node, old) != desired_ips(cx, node, host))
        };
        let links = (0..).zip(self.links(node)).filter(is_new).map(|(n, host)| (host, Ports::corosync(n.into())));
        let has_bricks = spec.present_volumes().any(|(_, volume)| volume.has_brick_on(node));
        let gluster = [(!spec.volumes.is_empty()).then_some(Ports::GLUSTERD), has_bricks.then_some(Ports::BRICKS)];
        let wanted = gluster.into_iter().flatten().map(|ports| (spec.storage_of(node), ports)).chain(links);
        let with_ip = |(host, ports)| Some((desired_ips(cx, viewer, host)?.first()?.to_string(), ports));
        let wanted: Vec<(String, Ports)> = wanted.map(with_ip).collect::<Option<_>>()?;
        let states = cx.query(viewer, &node::ports(wanted.iter().map(|(ip, ports)| ports.on(ip))));
        let states = states.known()?;
        let (ip, ports) = wanted.iter().find(|(ip, ports)| states.get(&ports.on(ip)) == Some(&PortState::Silent))?;
        let hint = "check the network and the firewall; if they drop only ICMP, write `exceptions: {closed-port: the \
                    reason}`";
        Some(refused(format!("{viewer} cannot reach {ports} on {node} at {ip}"), hint))
    }
}
