//! Takes a cluster through random changes of its life, with random interruptions. It must keep all files, and end like
//! a new cluster with the last spec.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::failover::cluster::Cluster;
use super::failover::power::{START, STOP, fulfil};
use super::failover::shapes::PAIR;
use super::migration::{
    DATABASE, assert_changed_with, assert_survives_a_cold_start, spec, with_files, with_files_after,
};
use super::seeds::{Rng, check_seeds};
use super::{comparison, failed_seeds, node};
use crate::model::{Intent, NodeName, NodeTurn, Request, Verb};
use crate::transport::simulated::{Node, Schedule};

/// The sets of a volume, and whether their last bricks are arbiters.
struct RandomVolume {
    sets: Vec<Vec<String>>,
    has_arbiter: bool,
    has_database: bool,
    /// The numbers of the nodes that are not retired.
    nodes: Vec<char>,
    /// Every directory that was ever a brick.
    used: BTreeSet<String>,
}

impl RandomVolume {
    /// A new brick on a node that has none of `set`.
    fn new_brick(&mut self, set: &[String], rng: &mut Rng) -> String {
        let nodes: Vec<char> =
            self.nodes.iter().copied().filter(|node| !set.iter().any(|brick| brick.starts_with(*node))).collect();
        let node = *rng.pick(&nodes);
        let brick = ('a'..='f').map(|path| format!("{node}{path}")).find(|brick| !self.used.contains(brick)).unwrap();
        self.used.insert(brick.clone());
        brick
    }

    fn change(&mut self, rng: &mut Rng) {
        let mut sets = std::mem::take(&mut self.sets);
        let (set, size) = (rng.below(sets.len()), sets[0].len());
        match rng.below(4) {
            0 if sets.len() > 1 => _ = sets.remove(set),
            0 => {
                sets.push((0..size).fold(Vec::new(), |set, _| [set.clone(), vec![self.new_brick(&set, rng)]].concat()));
            }
            1 | 2 => {
                let place = rng.below(size);
                sets[set].remove(place);
                let new = self.new_brick(&sets[set], rng);
                sets[set].insert(place, new);
            }
            _ => {
                let (had_arbiter, gets_third) = (self.has_arbiter, size == 2 || rng.chance(50));
                self.has_arbiter = gets_third && if size == 2 { rng.chance(50) } else { !had_arbiter };
                for set in &mut sets {
                    set.truncate(2);
                    let third = gets_third.then(|| self.new_brick(set, rng));
                    set.extend(third);
                }
            }
        }
        self.sets = sets;
    }

    /// Moves the bricks of a node to the others.
    fn retire(&mut self, node: char, rng: &mut Rng) {
        self.nodes.retain(|other| *other != node);
        let mut sets = std::mem::take(&mut self.sets);
        for set in &mut sets {
            if let Some(place) = set.iter().position(|brick| brick.starts_with(node)) {
                set[place] = self.new_brick(set, rng);
            }
        }
        self.sets = sets;
    }

    /// The nodes with a replica in lockstep. The database needs lockstep if only two nodes have bricks.
    fn lockstep_nodes(&self) -> BTreeSet<char> {
        let nodes: BTreeSet<char> = self.sets.iter().flatten().filter_map(|brick| brick.chars().next()).collect();
        if self.has_database && nodes.len() == 2 { nodes } else { BTreeSet::new() }
    }

    fn text(&self, with_absent: bool) -> String {
        let (size, present) = (self.sets[0].len(), self.sets.concat());
        let absent: Vec<&str> =
            self.used.iter().filter(|it| with_absent && !present.contains(it)).map(String::as_str).collect();
        let arbiter = if self.has_arbiter { ", arbiter: 1" } else { "" };
        let lockstep = if self.lockstep_nodes().is_empty() { ", lockstep: false" } else { ", lockstep: true" };
        format!("replica: {size}{arbiter}{lockstep} | {} | {}", present.join(" "), absent.join(" "))
    }
}

/// The state of a cluster without the order of its bricks, its retired nodes, and which set has which files.
fn configuration(cluster: &Cluster) -> comparison::NormalizedState {
    let sorted = |word: &str| word.split(',').collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>().join(",");
    let lines = comparison::normalize_configured(&cluster.sim.world(), &cluster.spec).into_iter();
    let is_retired = |line: &str| cluster.spec.absent.nodes.iter().any(|node| line.starts_with(node.as_str()));
    let lines = lines.filter(|line| line.split(' ').nth(1) != Some("directory") && !is_retired(line));
    // Pacemaker keeps an empty set of attributes for a node that was in standby.
    let is_empty_set = |line: &str| line.contains("<instance_attributes id=\"nodes-") && line.ends_with("/>");
    let lines = lines.filter(|line| !is_empty_set(line) && !line.ends_with("</node>"));
    // It also notes the time of its last cleanup.
    let lines = lines.filter(|line| !line.contains("last-lrm-refresh"));
    let lines = lines.map(|line| if line.contains("<node ") { line.replace("/>", ">") } else { line });
    lines.map(|line| line.split(' ').map(sorted).collect::<Vec<_>>().join(" ")).collect()
}

struct RandomLife {
    rng: Rng,
    cluster: Cluster,
    volume: RandomVolume,
    resources: &'static str,
    /// Whether the nodes have Debian 13.
    is_upgraded: bool,
    /// The addresses of the spec by node number and key.
    addresses: BTreeMap<(char, &'static str), String>,
}

impl RandomLife {
    fn new(seed: u64) -> Self {
        // Pacemaker makes a run several times slower.
        let resources = if seed.is_multiple_of(10) { DATABASE } else { "" };
        let size = if seed % 20 < 10 { 3 } else { 2 };
        let (first, nodes): (Vec<String>, _) =
            ((1..=size).map(|n| format!("{n}a")).collect(), "1234".chars().collect());
        let (used, has_database) = (first.iter().cloned().collect(), !resources.is_empty());
        let volume = RandomVolume { sets: vec![first], has_arbiter: false, has_database, nodes, used };
        let cluster = with_files(&spec(&volume.text(true), resources));
        Self { rng: Rng::new(seed), cluster, volume, resources, is_upgraded: false, addresses: BTreeMap::new() }
    }

    fn text(&self, with_absent: bool) -> String {
        let resources =
            self.resources.replace("dataDir", if self.is_upgraded { "version: 17, dataDir" } else { "dataDir" });
        "1234".chars().fold(spec(&self.volume.text(with_absent), &resources), |text, n| {
            let own = self.addresses.iter().filter(|((node, _), _)| *node == n);
            let own = own.map(|((_, key), host)| format!("{key}: {host}")).collect::<Vec<_>>().join(", ");
            let state = if self.volume.nodes.contains(&n) { "" } else { ", state: absent" };
            text.replace(&format!("id: {n}"), &format!("id: {n}, addresses: {{{own}}}{state}"))
        })
    }

    /// Runs `apply` or a request to its end, after up to two interruptions.
    #[track_caller]
    fn complete(&mut self, request: Option<Request>) {
        for _ in 0..self.rng.below(3) {
            let longest = *self.rng.pick(&[2000, 8000]);
            let limit = Duration::from_millis(self.rng.below(longest) as u64);
            let _ = self.cluster.reconcile(request.clone(), limit, Schedule::none());
            self.cluster.pass(self.rng.below(20) as u64);
        }
        match request {
            Some(request) => fulfil(&self.cluster, request),
            None => self.cluster.converge(),
        }
    }

    fn apply(&mut self) {
        self.cluster.set_spec(&self.text(true));
        self.complete(None);
    }

    fn change_bricks(&mut self) {
        self.volume.change(&mut self.rng);
        self.apply();
    }

    fn retire(&mut self) {
        if self.volume.nodes.len() < 4 {
            return self.change_bricks();
        }
        let retired = *self.rng.pick(&self.volume.nodes);
        let is_in_lockstep = self.volume.lockstep_nodes().contains(&retired);
        self.volume.retire(retired, &mut self.rng);
        // Such a replica must move first, see `docs/nodes.md`.
        if is_in_lockstep {
            self.cluster.set_spec(&self.text(true));
            self.cluster.assert_refused(&[&format!("remove `state: absent` from n{retired}")]);
            self.cluster.set_spec(&self.text(true).replace(", state: absent", ""));
            self.complete(None);
        }
        self.apply();
    }

    /// Adds the address `key` to these nodes, or removes it from those that have it.
    fn toggle(&mut self, nodes: &[char], key: &'static str, suffix: char) {
        for n in nodes {
            if self.addresses.remove(&(*n, key)).is_none() {
                self.addresses.insert((*n, key), format!("n{n}{suffix}"));
            }
        }
        self.cluster.set_spec(&self.text(true));
    }

    fn move_corosync(&mut self) {
        self.toggle(&self.volume.nodes.clone(), "cluster", 'h');
        self.apply();
    }

    fn move_storage(&mut self) {
        let all = self.volume.nodes.clone();
        let nodes = if self.rng.chance(50) { vec![*self.rng.pick(&all)] } else { all };
        self.toggle(&nodes, "storage", 's');
        self.stop_and_start(Request::Readdress);
    }

    fn stop_and_start(&mut self, stop: Request) {
        self.complete(Some(stop));
        for n in self.rng.subset(50, &self.volume.nodes) {
            self.cluster.sim.world().cut_power(&node(&format!("n{n}")), Some(5000));
        }
        self.cluster.pass(30);
        self.complete(Some(START));
    }

    /// One turn of `node update`, or of `node reboot` without a command.
    fn update(&mut self, name: NodeName, command: Option<String>) {
        let id = self.rng.next().to_string();
        self.complete(Some(Request::Update(NodeTurn { node: name.clone(), nodes: vec![name.clone()], id, command })));
        self.complete(Some(Request::Resume(name)));
    }

    fn reboot(&mut self) {
        let name = node(&format!("n{}", self.rng.pick(&self.volume.nodes)));
        self.update(name, None);
    }

    /// The database is converted before the turn of its node.
    fn upgrade(&mut self) {
        let active = self.volume.has_database.then(|| self.cluster.active_node()).flatten();
        let (last, first): (Vec<NodeName>, _) =
            self.cluster.spec.nodes.keys().cloned().partition(|name| active == Some(name.into()));
        self.is_upgraded = true;
        for names in [first, last] {
            for name in names {
                self.update(name, Some("trixie".to_owned()));
            }
            self.apply();
        }
    }

    fn rebalance(&mut self) {
        let database = self.cluster.spec.services.keys().next().cloned();
        let rebalance = [Request::Rebalance(node("data")), Request::AwaitRebalance(node("data"))];
        for request in
            database.clone().map(Request::Disable).into_iter().chain(rebalance).chain(database.map(Request::Enable))
        {
            self.complete(Some(request));
        }
    }

    fn remove_and_deploy(&mut self) {
        self.cluster.set_spec(&format!("{}state: absent\n", self.text(true)));
        self.complete(None);
        self.apply();
    }

    fn change(&mut self) {
        match self.rng.below(12) {
            0 => self.retire(),
            1 | 2 => self.move_storage(),
            3 if self.cluster.spec.has_manager() => self.move_corosync(),
            4 => self.reboot(),
            5 => self.stop_and_start(STOP),
            6 => self.remove_and_deploy(),
            7 if self.volume.sets.len() > 1 => self.rebalance(),
            8 if !self.is_upgraded => self.upgrade(),
            _ => self.change_bricks(),
        }
    }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn random_changes_with_interruptions_end_like_a_new_cluster() {
    check_seeds(2, failed_seeds::RANDOM_LIFE, "random_changes_with_interruptions_end_like_a_new_cluster", |seed| {
        let mut life = RandomLife::new(seed);
        for _ in 0..4 {
            life.change();
            // A simulated conversion writes one file for each of the two versions.
            assert_changed_with(if life.is_upgraded && life.volume.has_database { 2 } else { 0 }, &life.cluster);
        }
        let prepare: fn(&mut Node) = if life.is_upgraded { Node::upgrade_to_trixie } else { |_| {} };
        let [mut changed, new] = [&life.cluster, &with_files_after(prepare, &life.text(false))].map(configuration);
        if life.cluster.spec.has_manager() {
            // bricklayer never removes a package that an earlier spec or release has needed.
            changed.retain(|line| line.split(' ').nth(1) != Some("package") || new.contains(line));
            assert_survives_a_cold_start(&life.cluster);
        }
        if changed == new { Ok(()) } else { Err(comparison::diff(&changed, &new)) }
    });
}

#[test]
fn an_update_continues_once_the_corosync_that_it_has_started_is_a_member() {
    let (cluster, command) = (PAIR.deployed(), Some("true".to_owned()));
    let turn = NodeTurn { node: node("node02"), nodes: vec![node("node02")], id: "1".to_owned(), command };
    fulfil(&cluster, Request::Drain(node("node02")));
    let _ = cluster.reconcile(Some(Request::Update(turn.clone())), Duration::from_secs(10), Schedule::none());
    cluster.pass(60);
    cluster.run("node02", "systemctl start corosync");
    let (plan, _) = cluster.observe_with(&Intent { request: Some(Request::Update(turn.clone())), ..Intent::default() });
    assert!(plan.waiting().any(|step| step.verb == Verb::Join), "{:#?}", plan.steps);
    fulfil(&cluster, Request::Update(turn));
}
