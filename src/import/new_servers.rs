//! Writes the start of a spec for servers that have no cluster yet: their names, disks and fence device.
//!
//! A value that the servers do not reveal stays empty, so that `apply` refuses the spec before it changes anything.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::net::Ipv4Addr;

use serde_json::json;

use crate::desired::sections::images::ImageSize;
use crate::desired::{Cidr, SshSpec, fence_choices};
use crate::model::{NodeName, Query};
use crate::spec::templates::{ClientNetwork, Surroundings};
use crate::tools::node::server::{self, FreeSpace, ServerFacts};

/// File systems that belong to the operating system or to its users.
const SYSTEM_FOLDERS: [&str; 11] = ["boot", "dev", "efi", "etc", "home", "media", "root", "run", "tmp", "usr", "var"];
const GIB: u64 = 1 << 30;

pub struct NewServer {
    /// As the user has typed it, without `user@`.
    pub address: String,
    pub facts: ServerFacts,
}

impl NewServer {
    /// It changes nothing on the server.
    #[must_use]
    pub fn query() -> Query<ServerFacts> {
        server::facts()
    }
}

/// Something that the user has to do before `apply`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenTask {
    pub problem: String,
    pub hint: String,
}

#[derive(Default)]
pub struct SpecStart {
    pub text: String,
    pub surroundings: Surroundings,
    /// A line about each server.
    pub found: Vec<String>,
    pub tasks: Vec<OpenTask>,
}

/// Begins the spec of `cluster` on two or more servers.
#[must_use]
pub fn describe(cluster: &str, login: &SshSpec, servers: &[NewServer]) -> SpecStart {
    let (mut start, names) = (SpecStart::default(), names(servers));
    let login = flow_map(&SshSpec { sudo: servers.iter().any(|it| !it.facts.is_root), ..login.clone() });
    start.text = format!(
        "apiVersion: bricklayer/v1\ncluster: {cluster}\ntransport: {{ssh: {login}}}\n\
         controls: {{password: {{file: ./status.password}}}}\nnodes:\n"
    );
    // Two servers keep the data: those with a place for it, if there are more.
    let mut holders: Vec<usize> = (0..servers.len()).collect();
    holders.sort_by_key(|at| best_space(&servers[*at].facts).is_none());
    holders.truncate(2);
    for (at, (name, server)) in names.iter().zip(servers).enumerate() {
        start.add_node((at + 1, name), server, holders.contains(&at));
    }
    let free = holders.iter().filter_map(|at| best_space(&servers[*at].facts)).map(|it| it.bytes).min();
    start.surroundings = Surroundings { size: free.map(first_size), ..start.network(servers) };
    start.add_fence_device(&names, servers);
    start
}

/// The host names, if they are valid and differ.
fn names(servers: &[NewServer]) -> Vec<String> {
    let names: Vec<String> = servers.iter().map(|it| it.facts.name.clone()).collect();
    let usable: BTreeSet<&String> =
        names.iter().filter(|it| NodeName::new(*it).is_ok() && *it != "localhost").collect();
    if usable.len() == servers.len() { names } else { (1..=servers.len()).map(|it| format!("node{it:02}")).collect() }
}

fn flow_map(login: &SshSpec) -> String {
    let is_plain = |text: &&str| text.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c));
    let login = json!(login);
    let entries = login.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null() && **value != false);
    let entries = entries
        .map(|(key, it)| format!("{key}: {}", it.as_str().filter(is_plain).map_or(it.to_string(), str::to_owned)));
    format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
}

/// The largest place. A file system wins against a blank disk of about its size, because it needs no formatting.
fn best_space(facts: &ServerFacts) -> Option<&FreeSpace> {
    let is_usable = |it: &&FreeSpace| {
        let is_of_system = it.path.as_str().split('/').nth(1).is_some_and(|top| SYSTEM_FOLDERS.contains(&top));
        it.bytes >= GIB && (it.is_blank_disk || !is_of_system)
    };
    facts.spaces.iter().filter(is_usable).rev().max_by_key(|it| if it.is_blank_disk { it.bytes / 2 } else { it.bytes })
}

/// A tenth of the disk, because `storage` can only rise, and further services will follow.
fn first_size(free: u64) -> ImageSize {
    ImageSize::of_bytes((free / 10 / GIB * GIB).clamp(if free < 8 * GIB { GIB / 2 } else { GIB }, 100 * GIB))
}

impl SpecStart {
    fn ask(&mut self, problem: impl Into<String>, hint: impl Into<String>) {
        self.tasks.push(OpenTask { problem: problem.into(), hint: hint.into() });
    }

    fn add_node(&mut self, (id, name): (usize, &str), NewServer { address, facts }: &NewServer, has_data: bool) {
        let (disk, place) = match best_space(facts) {
            _ if !has_data => (String::new(), "no data".to_owned()),
            None => {
                let hint =
                    "add a disk or mount a file system, and write it after `disk:`, such as `/dev/sdb` or `/data1`";
                self.ask(format!("{name} has neither a blank disk nor a file system for data, with 1 GiB free"), hint);
                (", disk: ".to_owned(), "no place for data".to_owned())
            }
            Some(FreeSpace { path, bytes, is_blank_disk }) => {
                if *is_blank_disk {
                    let hint = "check that it is the right one, and add `--allow destructive` to the first `apply`";
                    self.ask(format!("the blank disk {path} of {name} will be formatted"), hint);
                }
                // The services have their folders in /srv.
                let folder = if path.as_str() == "/srv" { "/srv/bricks" } else { path.as_str() };
                (format!(", disk: {folder}"), format!("{} GiB free on {path}", bytes / GIB))
            }
        };
        let management = if address.contains(':') { json!(address).to_string() } else { address.clone() };
        _ = writeln!(self.text, "  {name}: {{id: {id}, addresses: {{management: {management}}}{disk}}}");
        self.found.push(format!("{name}: {address}, {}, {place}", facts.os));
        if !["debian 12", "debian 13"].contains(&facts.os.as_str()) {
            self.ask(format!("{name} runs {}, which is not tested", facts.os), "use Debian 12 or 13");
        }
    }

    /// The clients are in a network of all servers: the one with their gateway, or else the one of the login.
    fn network(&mut self, servers: &[NewServer]) -> Surroundings {
        let is_shared = |network: &ClientNetwork| {
            let own = servers.iter().map(|server| server.facts.addresses.iter().find(|(it, _)| network.contains(*it)));
            // The bridge of Docker has the same address on each server.
            own.flatten().collect::<BTreeSet<_>>().len() == servers.len()
        };
        let NewServer { address, facts } = &servers[0];
        let networks = facts.addresses.iter().map(|(it, prefix)| Cidr { address: (*it).into(), prefix: Some(*prefix) });
        let shared: Vec<ClientNetwork> = networks.filter_map(ClientNetwork::of).filter(is_shared).collect();
        let mut preferred = facts.gateways.iter().copied().chain(address.parse::<Ipv4Addr>());
        let network = preferred.find_map(|it| shared.iter().find(|net| net.contains(it))).or(shared.first()).copied();
        if let Some(network) = network {
            let others: BTreeSet<String> =
                shared.iter().map(ToString::to_string).filter(|it| *it != network.to_string()).collect();
            let others = Some(Vec::from_iter(others).join(", ")).filter(|it| !it.is_empty());
            self.found.push(format!(
                "clients: {network}{}",
                others.map(|it| format!("; also on all servers: {it}")).unwrap_or_default()
            ));
        } else {
            let hint = "give each `ip` of a service a free address in a network of all servers";
            self.ask("the servers have no IPv4 network in common", hint);
        }
        let machines = servers.iter().map(|it| &it.facts).flat_map(|it| {
            it.addresses
                .iter()
                .map(|(address, _)| address)
                .chain(&it.gateways)
                .chain(&it.neighbours)
                .chain(&it.controller_address)
        });
        Surroundings { network, neighbours: machines.copied().collect(), ..Surroundings::default() }
    }

    fn add_fence_device(&mut self, names: &[String], servers: &[NewServer]) {
        let for_each = |value: &dyn Fn(usize) -> String| {
            names.iter().enumerate().map(|(at, name)| format!("{name}: {}", value(at))).collect::<Vec<_>>().join(", ")
        };
        let (login, password) = ("{ip: , username: } # its address, and a user", "password: {file: ./fence.password}");
        let (name, agent, options, secret, targets);
        if servers.iter().all(|it| it.facts.has_controller) {
            let address = |at: usize| servers[at].facts.controller_address.map(|it| it.to_string()).unwrap_or_default();
            (name, agent, options) =
                ("bmc", "fence_ipmilan", "{username: , lanplus: \"1\"} # a user of the controllers");
            (secret, targets) =
                (password, format!("perNode: {{{}}}", for_each(&|at| format!("{{ip: {}}}", address(at)))));
            let hint = if servers.iter().all(|it| it.facts.controller_address.is_some()) {
                "turn on IPMI over LAN there, and fill in `username` below `fenceDevices`"
            } else {
                "turn on IPMI over LAN there, and fill in `username` and each `ip` below `fenceDevices`; \
                 `ipmitool lan print` on a server shows the address"
            };
            self.ask("the management controllers can fence the servers, but their login is unknown", hint);
        } else if let Some(hypervisor) =
            servers.iter().map(|it| it.facts.hypervisor.as_deref()).collect::<Option<Vec<_>>>()
        {
            let usual =
                if hypervisor[0] == "vmware" { "fence_vmware_rest" } else { "fence_virsh # Proxmox has fence_pve" };
            (name, agent, options) = ("hypervisor", usual, login);
            (secret, targets) = (
                password,
                format!("plugs: {{{}}} # the names of the machines there", for_each(&|at| names[at].clone())),
            );
            let (other, line) = fence_choices::without_device(names.len());
            let hint = format!(
                "fill in its `ip` and `username` below `fenceDevices`; a cloud has its own `agent`, such as fence_aws. \
                 Without a login there, use {other}: replace that section with `{line}`"
            );
            self.ask("no fence device is known; for virtual machines, that is their hypervisor", hint);
        } else {
            return self.offer_choices(names);
        }
        _ = write!(
            self.text,
            "fenceDevices:\n  {name}:\n    agent: {agent}\n    options: {options}\n    secrets: {{{secret}}}\n    {targets}\n"
        );
    }

    /// The spec stays without fencing, so `validate` offers the same choices.
    fn offer_choices(&mut self, names: &[String]) {
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        self.text += "# Choose how a lost server is stopped: remove the `# ` before the lines of one choice.\n";
        for (title, lines) in fence_choices::all(&names) {
            _ = writeln!(self.text, "## With {title}:\n# {}", lines.replace('\n', "\n# "));
        }
        let without_device = if names.len() > 2 { "their watchdogs" } else { "a third small computer" };
        let hint = format!("choose smart plugs, {without_device} or a power switch; the spec has the lines for each");
        self.ask("found no fence device; a safe failover needs a way to stop a lost server", hint);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Output;
    use crate::spec::{self, templates};
    use crate::tools::node::server;

    /// Two servers for which the script prints `rows`, with the number of each in place of `#`.
    fn start(rows: &str) -> (String, String) {
        let common = "os\tdebian 13\nuid\t0\naddress\t172.17.0.1\naddress\t10.0.5.#\naddress\t127.0.0.1\n\
            route\t000011AC 0000FFFF 00000000\nroute\t0004000A 00FCFFFF 00000000\n\
            route\t00000000 00000000 0104000A\nneighbour\t10.0.5.99\n";
        let server = |number: &str| {
            let output = Output { stdout: format!("{common}{rows}").replace('#', number), ..Output::default() };
            NewServer { address: format!("10.0.5.{number}"), facts: (server::facts().read)(&output).unwrap() }
        };
        let start = describe("c", &SshSpec::default(), &[server("1"), server("2")]);
        let tasks: Vec<String> = start.tasks.iter().map(|it| it.problem.clone()).collect();
        (templates::add(&start.text, "postgresql", &start.surroundings).unwrap(), tasks.join("\n"))
    }

    fn is_valid(text: &str) -> bool {
        spec::from_bytes("c.yaml", text.into()).spec.is_some()
    }

    #[test]
    fn servers_with_controllers_lack_only_the_login() {
        let disks = "filesystem\t900000000000 rw /home\nfilesystem\t500000000000 rw,dirsync /srv\nblank\t600000000000 /dev/sdb\n";
        let (text, tasks) = start(&format!("name\tfs#\n{disks}controller\t10.0.9.#\n"));
        for line in [
            "fs2: {id: 2, addresses: {management: 10.0.5.2}, disk: /srv/bricks}",
            "perNode: {fs1: {ip: 10.0.9.1}, fs2: {ip: 10.0.9.2}}",
            "storage: 46GiB",
            "address: 10.0.5.100/22",
            "all all 10.0.4.0/22 scram",
        ] {
            assert!(text.contains(line), "{line}\n{text}");
        }
        assert_eq!(tasks, "the management controllers can fence the servers, but their login is unknown");
        assert!(!is_valid(&text) && is_valid(&text.replace("username: ,", "username: fence,")), "{text}");
    }

    #[test]
    fn virtual_machines_with_one_name_get_numbers_and_their_blank_disks() {
        let (text, tasks) = start("name\tdebian\nhypervisor\tkvm\nblank\t50000000000 /dev/vdb\n");
        assert!(text.contains("node01: {id: 1, addresses: {management: 10.0.5.1}, disk: /dev/vdb}"), "{text}");
        assert!(tasks.contains("/dev/vdb of node02 will be formatted") && tasks.contains("hypervisor"), "{tasks}");
        assert!(!is_valid(&text) && is_valid(&text.replace("ip: , username: ", "ip: host, username: root")), "{text}");
    }

    #[test]
    fn a_missing_disk_and_a_missing_fence_device_are_named_and_keep_the_spec_invalid() {
        let (text, tasks) = start("name\tfs#\nfilesystem\t5000000000 ro /media/cd\ncontroller\t0.0.0.0\n");
        assert!(
            tasks.contains("fs1 has neither") && text.contains("fs1: {ip: }") && !is_valid(&text),
            "{tasks}\n{text}"
        );
        let (text, tasks) = start("name\tfs#\nfilesystem\t5000000000 rw /data\n");
        assert!(tasks.contains("found no fence device"), "{tasks}");
        let codes: Vec<_> =
            spec::from_bytes("c.yaml", text.clone().into()).findings.into_iter().map(|it| it.finding.code).collect();
        assert_eq!((codes, templates::secret_files(&text).count()), (vec!["no-fencing"], 2), "{text}");
        for choice in text.split("\n## With ").skip(1) {
            let lines = choice.lines().skip(1).map_while(|line| line.strip_prefix("# "));
            let lines = lines.collect::<Vec<_>>().join("\n").replace("ADDRESS", "10.0.5.3");
            assert_eq!(
                spec::from_bytes("c.yaml", format!("{text}{lines}\n").into())
                    .findings
                    .iter()
                    .filter(|it| it.finding.code != "controller-only")
                    .count(),
                0,
                "{text}{lines}"
            );
        }
    }
}
