//! Simulates `corosync-cmapctl`, `corosync-cfgtool` and `corosync-quorumtool` of Corosync 3.1.7.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::conf::CorosyncConf;
use super::state::CorosyncDaemon;
use super::{daemon, qdevice, quorum};
use crate::program::{Call, failed, printed};
use crate::systemd::state::Active;
use crate::world::timestamps;
use crate::{NodeName, Output, World};

const RELOADING: &str = "Reloading corosync.conf...\n";
/// The lines of `corosync-cmapctl` output that are the same in every cluster.
const CONSTANT_ENTRIES: &str = include_str!("corosync.cmap.txt");
const SERVICES: [&str; 8] = ["cmap", "cfg", "cpg", "quorum", "pload", "votequorum", "mon", "wd"];

/// `corosync-cmapctl`, `corosync-cmapctl -g KEY`, and `-s` for `quorum.cancel_wait_for_all`, the only key that can be
/// set.
pub fn cmapctl(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let Some(corosync) = daemon::running_daemon(world, at) else {
        return failed(1, "Failed to initialize the cmap API. Error CS_ERR_LIBRARY\n");
    };
    let current = current_entries(world, at, corosync);
    let configured = corosync.conf.cmap.get_or_derive(|| configured_entries(&corosync.conf));
    match call.args {
        ["-s", "quorum.cancel_wait_for_all", "u8", "1"] => {
            if let Some(corosync) = &mut world.node_mut(at).corosync {
                corosync.saw_all = true;
            }
            printed(String::new())
        }
        [] => printed(merged(configured, &current)),
        ["-g", key] => match current.get(*key).or_else(|| configured.get(*key)) {
            Some(line) => printed(format!("{line}\n")),
            None => failed(1, format!("Can't get key {key}. Error CS_ERR_NOT_EXIST\n")),
        },
        _ => failed(1, "corosync-cmapctl: invalid option\n"),
    }
}

/// The lines of both maps in the order of their keys. If both have a key, the line in `current` counts.
fn merged(configured: &BTreeMap<String, String>, current: &BTreeMap<String, String>) -> String {
    let mut text = String::new();
    let mut configured = configured.iter().peekable();
    for (key, line) in current {
        while let Some((_, earlier)) = configured.next_if(|(other, _)| *other < key) {
            text.extend([earlier, "\n"]);
        }
        configured.next_if(|(other, _)| *other == key);
        text.extend([line, "\n"]);
    }
    configured.fold(text, |text, (_, line)| text + line + "\n")
}

/// The lines of `corosync-cmapctl` that depend only on the configuration, by key.
fn configured_entries(conf: &CorosyncConf) -> BTreeMap<String, String> {
    let mut map = CmapListing(BTreeMap::new());
    for (number, service) in SERVICES.iter().enumerate() {
        map.add(format!("internal_configuration.service.{number}.name"), "str", format!("corosync_{service}"));
        map.add(format!("internal_configuration.service.{number}.ver"), "u32", 0);
    }
    let constant =
        CONSTANT_ENTRIES.lines().filter_map(|line| Some((line.split_once(' ')?.0.to_owned(), line.to_owned())));
    map.0.extend(constant);
    for (key, value) in &conf.keys {
        map.add(key.clone(), kind(key), value);
    }
    runtime(conf, &mut map);
    map.0
}

/// The lines of `corosync-cmapctl` that depend on the state of the daemon, by key.
fn current_entries(world: &World, at: &NodeName, corosync: &CorosyncDaemon) -> BTreeMap<String, String> {
    let conf = &corosync.conf;
    let mut map = CmapListing(BTreeMap::new());
    if corosync.reloaded.is_some() {
        map.add("runtime.votequorum.atb_type".to_owned(), "u32", 0);
        map.add("config.reload_in_progress".to_owned(), "u8", 0);
        map.add("config.reload_status".to_owned(), "i32", 1);
        map.add("config.totemconfig_reload_in_progress".to_owned(), "u8", 0);
    }
    let own_entry = daemon::own_entry(world, at, conf);
    if let Some(own_entry) = &own_entry {
        map.add("nodelist.local_node_pos".to_owned(), "u32", own_entry.position);
        // A reload removes the addresses of the links from the map and keeps the ping times of the old token timeout.
        let token_ms = corosync.reloaded.unwrap_or(conf.token_ms());
        for (link, address) in &own_entry.addresses {
            if corosync.reloaded.is_none() {
                map.add(format!("totem.interface.{link}.bindnetaddr"), "str", address);
            }
            let config = "runtime.config.totem.interface";
            map.add(format!("{config}.{link}.knet_ping_interval"), "u32", token_ms / 4);
            map.add(format!("{config}.{link}.knet_ping_timeout"), "u32", token_ms / 2);
        }
        map.add("runtime.votequorum.this_node_id".to_owned(), "u32", own_entry.id);
    }
    for entry in conf.nodes() {
        let member = world.nodes.keys().find(|name| daemon::entry_of(world, at, name, conf).as_ref() == Some(&entry));
        let Some((member, joins)) = member.and_then(|member| corosync.joins.get_key_value(member)) else { continue };
        let ips: Vec<String> =
            entry.addresses.iter().map(|(link, address)| format!("r({link}) ip({})", ip(world, at, address))).collect();
        let members = format!("runtime.members.{}", entry.id);
        map.add(format!("{members}.config_version"), "u64", conf.get("totem.config_version").unwrap_or("0"));
        map.add(format!("{members}.ip"), "str", ips.join(" ") + " ");
        map.add(format!("{members}.join_count"), "u32", joins);
        let joined = corosync.members.contains_key(member);
        map.add(format!("{members}.status"), "str", if joined { "joined" } else { "left" });
    }
    let ids =
        corosync.members.keys().filter_map(|member| daemon::entry_of(world, at, member, conf)).map(|entry| entry.id);
    let ids: Vec<u32> = ids.filter(|_| quorum::has_votes(world, at)).collect();
    for (name, id) in [("highest", ids.iter().max()), ("lowest", ids.iter().min())] {
        if let Some(id) = id {
            map.add(format!("runtime.votequorum.{name}_node_id"), "u32", id);
        }
    }
    map.add("runtime.votequorum.ev_barrier".to_owned(), "u32", conf.wait_for_all_votes());
    map.add("runtime.votequorum.two_node".to_owned(), "u8", u8::from(conf.two_node()));
    let waits = u8::from(conf.wait_for_all() && !corosync.saw_all);
    map.add("runtime.votequorum.wait_for_all_status".to_owned(), "u8", waits);
    map.0
}

fn runtime(conf: &CorosyncConf, map: &mut CmapListing) {
    let config = |name: &str| format!("runtime.config.totem.{name}");
    let retransmits = conf.get("totem.token_retransmits_before_loss_const").and_then(|n| n.parse().ok()).unwrap_or(4);
    // Corosync's own formulas: token timeout / (retransmits + 0.2), and 80 % of that less 10 ms.
    let retransmit = conf.token_ms() * 10 / (retransmits * 10 + 2);
    for (name, value) in [
        ("token", conf.token_ms()),
        ("consensus", conf.consensus_ms()),
        ("token_retransmit", retransmit),
        ("hold", (retransmit * 8 / 10).saturating_sub(10)),
        ("token_retransmits_before_loss_const", retransmits),
        ("join", conf.get("totem.join").and_then(|join| join.parse().ok()).unwrap_or(50)),
        ("token_warning", 75),
        ("merge", 200),
        ("max_messages", 17),
        ("window_size", 50),
    ] {
        map.add(config(name), "u32", value);
    }
}

struct CmapListing(BTreeMap<String, String>);

impl CmapListing {
    fn add(&mut self, key: String, kind: &str, value: impl std::fmt::Display) {
        let line = format!("{key} ({kind}) = {value}");
        self.0.insert(key, line);
    }
}

/// The type that Corosync gives to a key of its configuration file.
fn kind(key: &str) -> &'static str {
    const NUMBERS: [&str; 13] = [
        "version",
        "token",
        "consensus",
        "join",
        "nodeid",
        "expected_votes",
        "quorum_votes",
        "votes",
        "token_coefficient",
        "token_retransmits_before_loss_const",
        "max_messages",
        "window_size",
        "netmtu",
    ];
    const FLAGS: [&str; 5] = ["two_node", "wait_for_all", "auto_tie_breaker", "last_man_standing", "allow_downscale"];
    let name = key.rsplit('.').next().unwrap_or_default();
    let parsed = !key.starts_with("logging.");
    match name {
        "config_version" => "u64",
        _ if parsed && NUMBERS.contains(&name) => "u32",
        _ if parsed && FLAGS.contains(&name) => "u8",
        _ => "str",
    }
}

fn ip(world: &World, at: &NodeName, address: &str) -> String {
    world.resolve(at, address).first().cloned().unwrap_or_else(|| address.to_owned())
}

/// Simulates `corosync-cfgtool -R`, which makes every member reload its own `corosync.conf`, and `-s`, which prints the
/// status of the links.
pub fn cfgtool(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let Some(corosync) = daemon::running_daemon(world, at) else {
        let (stdout, error) = if call.args == ["-R"] { (RELOADING, "CS_ERR_LIBRARY") } else { ("", "2") };
        let stderr = format!("Could not initialize corosync configuration API error {error}\n");
        return Output { status: 1, stdout: stdout.to_owned(), stderr };
    };
    match call.args {
        ["-R"] => {
            let members: Vec<NodeName> = corosync.members.keys().cloned().collect();
            reload(world, at, &members)
        }
        ["-s"] => link_status(world, at, corosync),
        _ => failed(1, "corosync-cfgtool: invalid option\n"),
    }
}

fn reload(world: &mut World, at: &NodeName, members: &[NodeName]) -> Output {
    let running = daemon::running_daemon(world, at).map(|corosync| corosync.conf.nodes().to_vec());
    // An existing link of a node must keep its address.
    let keeps_addresses = |conf: &CorosyncConf| {
        let pairs = running.iter().flatten().flat_map(|old| conf.nodes().iter().map(move |new| (old, new)));
        pairs.filter(|(old, new)| old.id == new.id).all(|(old, new)| {
            let is_same = |(link, address): (_, &String)| {
                new.addresses.get(link).is_none_or(|new| ip(world, at, new) == ip(world, at, address))
            };
            old.addresses.iter().all(is_same)
        })
    };
    if daemon::corosync_conf(world, at).is_none_or(|conf| !keeps_addresses(&conf)) {
        let stderr = "Could not reload configuration. Error CS_ERR_INVALID_PARAM\n".to_owned();
        return Output { status: 7, stdout: RELOADING.to_owned(), stderr };
    }
    for member in members {
        // A member whose own file is invalid keeps its configuration.
        let Some(conf) = daemon::corosync_conf(world, member) else { continue };
        let key = world.nodes[member].files.get(daemon::KEY).filter(|_| conf.needs_key()).map(|it| it.text.clone());
        if let Some(corosync) = &mut world.node_mut(member).corosync {
            corosync.key = key.unwrap_or_else(|| corosync.key.clone());
            corosync.reloaded = Some(corosync.conf.token_ms());
            corosync.conf.reload(&conf);
        }
        daemon::resolve_names(world, member);
        if !conf.has_device() {
            qdevice::end_qdevice(world, member, Active::Failed);
        }
    }
    printed(RELOADING.to_owned() + "Done\n")
}

fn link_status(world: &World, at: &NodeName, corosync: &CorosyncDaemon) -> Output {
    let conf = &corosync.conf;
    let Some(own) = daemon::own_entry(world, at, conf) else { return failed(1, "") };
    let mut text = format!("Local node ID {}, transport {}\n", own.id, conf.get("totem.transport").unwrap_or("knet"));
    for (link, address) in &own.addresses {
        _ = write!(text, "LINK ID {link} udp\n\taddr\t= {}\n\tstatus:\n", ip(world, at, address));
        for entry in conf.nodes() {
            let other =
                world.nodes.keys().find(|name| daemon::entry_of(world, at, name, conf).as_ref() == Some(&entry));
            let connected = other.is_some_and(|other| {
                let network = entry.addresses.get(link).and_then(|address| world.network_of(at, address));
                let has_link = |it: &CorosyncDaemon| it.conf.nodes().iter().any(|it| it.addresses.contains_key(link));
                let is_open = |node| !world.nodes[node].closed_ports.contains(&format!("{}/udp", 5405 + link));
                daemon::running_daemon(world, other).is_some_and(has_link)
                    && [at, other].into_iter().all(is_open)
                    && world.reaches_over(at, other, network)
            });
            let state = match (entry == own, connected) {
                (true, _) => "localhost",
                (_, true) => "connected",
                _ => "disconnected",
            };
            _ = writeln!(text, "\t\tnodeid: {:>10}:\t{state}", entry.id);
        }
    }
    printed(text)
}

/// Simulates `corosync-quorumtool -s -p`.
pub fn quorumtool(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let Some(corosync) = daemon::running_daemon(world, at) else {
        return failed(1, "Cannot initialize CMAP service\n");
    };
    let conf = &corosync.conf;
    let quorate = quorum::has_votes(world, at);
    let own = daemon::own_entry(world, at, conf).map_or(0, |entry| entry.id);
    let (nodes, device) = (corosync.members.len(), quorum::device_votes(world, at));
    let votes = nodes + device;
    let expected = conf.nodes().len() + conf.device_votes();
    let has_qdevice =
        |name: &NodeName| daemon::running_daemon(world, name).is_some_and(|corosync| corosync.qdevice.is_some());
    let blocked = if quorate { " " } else { "Activity blocked" };
    let flag = |on: bool, name: &str| if on { format!("{name} ") } else { String::new() };
    let flags = flag(conf.two_node(), "2Node")
        + &flag(quorate, "Quorate")
        + &flag(conf.wait_for_all(), "WaitForAll")
        + &flag(has_qdevice(at), "Qdevice");
    let date = timestamps::long(world, at, world.clock_ms);
    let lowest =
        corosync.members.keys().filter_map(|name| daemon::entry_of(world, at, name, conf)).map(|entry| entry.id).min();
    let ring = corosync.members.values().max().copied().unwrap_or(0) / 1000 + 1;
    let mut text = format!(
        "Quorum information\n------------------\nDate:             {date}\nQuorum provider:  corosync_votequorum\n\
         Nodes:            {nodes}\nNode ID:          {own}\nRing ID:          {}.{ring:x}\nQuorate:          {}\n\n\
         Votequorum information\n----------------------\nExpected votes:   {expected}\nHighest expected: {expected}\n\
         Total votes:      {votes}\nQuorum:           {} {blocked}\nFlags:            {flags}\n\n\
         Membership information\n----------------------\n    Nodeid      Votes    Qdevice Name\n",
        lowest.unwrap_or(own),
        if quorate { "Yes" } else { "No" },
        conf.quorum(),
    );
    for member in corosync.members.keys() {
        let Some(entry) = daemon::entry_of(world, at, member, conf) else { continue };
        let local = if member == at { " (local)" } else { "" };
        let registered = match (has_qdevice(member), quorum::device_votes(world, member)) {
            (false, _) => "NR",
            (true, 0) => "A,NV,NMW",
            (true, _) => "A,V,NMW",
        };
        _ = writeln!(text, "{:>10}          1{registered:>11} {}{local}", entry.id, entry.name);
    }
    if corosync.members.keys().any(has_qdevice) {
        let configured_votes = if device == 0 { format!(" (votes {})", conf.device_votes()) } else { String::new() };
        _ = writeln!(text, "         0{device:>11}            Qdevice{configured_votes}");
    }
    Output { status: if quorate { 0 } else { 2 }, stdout: text, stderr: String::new() }
}
