//! Generates the output that the real programs would print on the nodes of a benchmark cluster.

use std::collections::BTreeMap;
use std::fmt::Write;

use bricklayer::desired::{Brick, Mount, Spec};
use bricklayer::model::{Answer, Command, Facts, Intent, MountName, NodeName, Output};
use bricklayer::plan;
use bricklayer::tools::gluster_options::DB_WORKLOAD;
use bricklayer::tools::systemd::{self, MountUnit};
use jiff::Timestamp;

/// The state of all nodes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Nodes {
    /// The nodes match the spec.
    Converged,
    /// Freshly installed, without `GlusterFS`.
    Empty,
}

/// Answers the planner's queries with generated output, and plans again until it has no more queries.
pub fn facts(spec: &Spec, nodes: Nodes) -> Facts {
    let mut facts = Facts::default();
    let converged = ConvergedAnswers::new(spec);
    loop {
        let (_, queries) = plan::draft(spec, &facts, &Intent::default());
        if queries.is_empty() {
            return facts;
        }
        for (node, commands) in queries {
            for command in commands {
                let output = match nodes {
                    Nodes::Converged => converged.answer(&node, &command),
                    Nodes::Empty => empty(&command),
                };
                facts.record(&node, command, Answer::new(Ok(output), Timestamp::UNIX_EPOCH));
            }
        }
    }
}

fn success(stdout: impl Into<String>) -> Output {
    Output { stdout: stdout.into(), ..Output::default() }
}

fn failure(status: i32, stderr: &str) -> Output {
    Output { status, stderr: stderr.to_owned(), ..Output::default() }
}

fn query_node(command: &Command, version: &str) -> Output {
    let mut output =
        String::from("os\tdebian 12\nfamily\tdebian\nhostname\tn\nclock\t0.0\nuptime\t86400.00\nmemory\t1\nhold\tno\n");
    for package in command.args.iter() {
        // A node with needrestart would also need its configuration file.
        let version = if package == "needrestart" { "-" } else { version };
        let _ = writeln!(output, "package\t{package}\t{version}");
    }
    success(output)
}

/// The answer of a freshly installed node, which has no `GlusterFS`.
fn empty(command: &Command) -> Output {
    let lines = |line: &dyn Fn(&String) -> String| success(command.args.iter().map(line).collect::<String>());
    match command.program.name() {
        "query-node" => query_node(command, "-"),
        "query-bricks" => lines(&|path| format!("{path}\tabsent\t/b\town\t-\t-\t-\t1000000\t900000\t-\n")),
        "query-names" => lines(&|name| format!("{name}\t10.9.0.1\n")),
        "query-filesystems" => success("system\t/\t9000000\t8000000\t500000\trw\n"),
        "query-durability" => lines(&|path| format!("{path}\t/b\t/dev/vdb\txfs\tdirsync\tunused\n")),
        "query-host" => success(""),
        "query-ports" => lines(&|port| format!("{port}\topen\n")),
        "query-mount-points" => lines(&|path| format!("{path}\tabsent\n")),
        "gluster" | "cibadmin" => failure(127, ""),
        "systemctl" => units(&command.args[2..], |_| "LoadState=not-found\nActiveState=inactive\nUnitFileState=\n"),
        "findmnt" | "grep" => failure(1, ""),
        "cat" if *command.args == ["/etc/hosts"] => success("127.0.0.1 localhost\n"),
        "cat" => failure(1, "cat: No such file or directory"),
        other => panic!("there is no answer for {other}"),
    }
}

fn units(names: &[String], state: impl Fn(&str) -> &'static str) -> Output {
    let unit =
        |name: &String| format!("Id={name}\n{}NeedDaemonReload=no\nActiveEnterTimestampMonotonic=12\n", state(name));
    success(names.iter().map(unit).collect::<Vec<_>>().join("\n"))
}

fn uuid(kind: u32, number: usize) -> String {
    format!("{kind:08x}-0000-4000-8000-{number:012x}")
}

/// The output of nodes that match the spec. Everything that several answers share is generated once.
struct ConvergedAnswers {
    brick_rows: BTreeMap<NodeName, BTreeMap<String, String>>,
    mounts: BTreeMap<NodeName, String>,
    units: BTreeMap<String, String>,
    /// By node, the lines that `grep` finds in bricklayer's mount unit files.
    own_mounts: BTreeMap<NodeName, String>,
    peers: Vec<(NodeName, String)>,
    volumes: String,
    hosts: String,
}

impl ConvergedAnswers {
    fn new(spec: &Spec) -> Self {
        let storage = |name: &NodeName| spec.nodes[name].storage(name).to_owned();
        let number: BTreeMap<&NodeName, usize> = spec.nodes.keys().zip(0..).collect();
        let peer = |(name, number): (&NodeName, usize)| {
            let (id, host) = (uuid(1, number), storage(name));
            let peer = format!(
                "<peer><uuid>{id}</uuid><hostname>{host}</hostname><hostnames><hostname>{host}</hostname></hostnames>\
                 <connected>1</connected><state>3</state><stateStr>Peer in Cluster</stateStr></peer>\n"
            );
            (name.clone(), peer)
        };
        let mut brick_rows: BTreeMap<NodeName, BTreeMap<String, String>> = BTreeMap::new();
        let mut volumes = String::new();
        for (index, (name, volume)) in spec.volumes.iter().enumerate() {
            let id = uuid(2, index);
            let brick = |Brick { node, path, .. }: &Brick| {
                let (host, host_id) = (storage(node), uuid(1, number[node]));
                format!(
                    "<brick uuid=\"{host_id}\">{host}:{path}<name>{host}:{path}</name><hostUuid>{host_id}</hostUuid>\
                     <isArbiter>0</isArbiter></brick>\n"
                )
            };
            let bricks: String = volume.bricks.iter().map(brick).collect();
            let _ = writeln!(
                volumes,
                "<volume><name>{name}</name><id>{id}</id><status>1</status><statusStr>Started</statusStr>\
                 <brickCount>{}</brickCount><replicaCount>2</replicaCount><arbiterCount>0</arbiterCount>\
                 <disperseCount>0</disperseCount><redundancyCount>0</redundancyCount>\n<bricks>{bricks}</bricks>\n\
                 <options>{}</options></volume>",
                volume.bricks.len(),
                options()
            );
            for Brick { node, path, .. } in &volume.bricks {
                let row = format!("{path}\tdir\t/b\town\t{id}\t0\t4242\t1000000\t900000\tno\n");
                brick_rows.entry(node.clone()).or_default().insert(path.to_string(), row);
            }
        }
        let peers: Vec<(NodeName, String)> = spec.nodes.keys().zip(0..).map(peer).collect();
        let hosts = spec.nodes.iter().map(|(name, node)| {
            let ip = node.addresses.storage.as_ref().and_then(|storage| storage.ip);
            format!("{}\t{}\n", ip.expect("every node has a storage address"), storage(name))
        });
        let hosts = format!(
            "127.0.0.1 localhost\n# bricklayer bench: begin\n{}# bricklayer bench: end\n",
            hosts.collect::<String>()
        );
        let units = unit_files(spec);
        Self {
            brick_rows,
            mounts: mounts(spec),
            own_mounts: own_mounts(spec, &units),
            units,
            peers,
            volumes: reply("volumes", &volumes),
            hosts,
        }
    }

    fn answer(&self, node: &NodeName, command: &Command) -> Output {
        match (command.program.name(), command.args.last().map_or("", String::as_str)) {
            ("query-node", _) => query_node(command, "10.3-5"),
            ("query-bricks", _) => {
                success(command.args.iter().map(|path| self.brick_rows[node][path].as_str()).collect::<String>())
            }
            ("query-mount-points", _) => {
                success(command.args.iter().map(|path| format!("{path}\tmounted\n")).collect::<Vec<_>>().concat())
            }
            ("query-filesystems" | "query-durability", _) => empty(command),
            ("cibadmin", _) => failure(127, ""),
            ("gluster", "list") => self.pool(node),
            ("gluster", "info") => success(self.volumes.clone()),
            ("systemctl", _) => {
                units(&command.args[2..], |_| "LoadState=loaded\nActiveState=active\nUnitFileState=enabled\n")
            }
            ("findmnt", _) => success(format!("{{\"filesystems\": [{}]}}", self.mounts[node])),
            ("grep", _) => success(self.own_mounts[node].clone()),
            ("cat", "/etc/hosts") => success(self.hosts.clone()),
            ("cat", file) => self.units.get(file).map_or_else(|| failure(1, "cat: No such file or directory"), success),
            (other, _) => panic!("there is no answer for {other}"),
        }
    }

    fn pool(&self, node: &NodeName) -> Output {
        let own = self.peers.iter().position(|(name, _)| name == node).unwrap_or_default();
        let own = uuid(1, own);
        let mut peers: String =
            self.peers.iter().filter(|(name, _)| name != node).map(|(_, peer)| peer.as_str()).collect();
        let _ =
            writeln!(peers, "<peer><uuid>{own}</uuid><hostname>localhost</hostname><connected>1</connected></peer>");
        success(reply("peerStatus", &peers))
    }
}

fn reply(list: &str, entries: &str) -> String {
    format!(
        "<?xml version=\"1.0\"?>\n<cliOutput><opRet>0</opRet><opErrno>0</opErrno><opErrstr/><{list}>{entries}</{list}></cliOutput>\n"
    )
}

fn options() -> String {
    let names: Vec<&str> =
        DB_WORKLOAD.iter().map(|(name, _)| *name).collect::<std::collections::BTreeSet<_>>().into_iter().collect();
    let owned = names.join(";");
    let given =
        [("transport.address-family", "inet"), ("nfs.disable", "on"), ("user.bricklayer.options", owned.as_str())];
    let option = |(name, value): &(&str, &str)| format!("<option><name>{name}</name><value>{value}</value></option>\n");
    DB_WORKLOAD.iter().chain(&given).map(option).collect()
}

fn mounts(spec: &Spec) -> BTreeMap<NodeName, String> {
    let of = |node: &NodeName| {
        let here = spec.mounts.values().filter(|mount| mount.is_on(node));
        let mount = |Mount { volume, path, .. }: &Mount| {
            format!("{{\"target\": \"{path}\", \"source\": \"localhost:/{volume}\", \"fstype\": \"fuse.glusterfs\"}}")
        };
        here.map(mount).collect::<Vec<_>>().join(",\n")
    };
    spec.nodes.keys().map(|node| (node.clone(), of(node))).collect()
}

fn unit_files(spec: &Spec) -> BTreeMap<String, String> {
    let file = |(name, mount): (&MountName, &Mount)| {
        let unit = MountUnit {
            owner: &format!("mount {name} of cluster {}", spec.cluster),
            what: &format!("localhost:/{}", mount.volume),
            path: &mount.path,
            fstype: "glusterfs",
            options: &["_netdev".to_owned()],
            before: &[],
            after: &["glusterd.service"],
        };
        (systemd::mount_unit_file(&mount.path), unit.text())
    };
    spec.mounts.iter().map(file).collect()
}

/// The owner, the source and the path of each mount unit on a node.
fn own_mounts(spec: &Spec, units: &BTreeMap<String, String>) -> BTreeMap<NodeName, String> {
    let is_found = |line: &&str| ["# bricklayer: ", "What=", "Where="].iter().any(|start| line.starts_with(start));
    let of = |node: &NodeName| {
        let here = spec.mounts.values().filter(|mount| mount.is_on(node));
        let texts = here.map(|mount| &units[&systemd::mount_unit_file(&mount.path)]);
        texts.flat_map(|text| text.lines().filter(is_found)).fold(String::new(), |all, line| all + line + "\n")
    };
    spec.nodes.keys().map(|node| (node.clone(), of(node))).collect()
}
