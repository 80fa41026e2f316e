//! Simulates the scripts of the controls. Simulated nodes store the spec and their keys, but run no bricklayer.

use std::fmt::Write;

use crate::host::owned;
use crate::host::secrets::decoded;
use crate::program::{Call, failed, printed, silent};
use crate::world::hash::digest;
use crate::world::node::Node;
use crate::{NodeName, Output, World};

const FOLDER: &str = "/etc/bricklayer/controls/";
const BINARY: &str = "/usr/local/lib/bricklayer/bricklayer";
const LINK: &str = "/usr/local/bin/bricklayer";
const AUTHORIZED: &str = "/root/.ssh/authorized_keys";
const PEER_MARK: &str = " bricklayer-node:";

fn text<'a>(node: &'a Node, name: &str) -> Option<&'a str> {
    node.files.get(&[FOLDER, name].concat()).map(|file| file.text.as_str())
}

fn put(node: &mut Node, name: &str, text: &str) {
    let path = [FOLDER, name].concat();
    node.make_directories(path.rsplit_once('/').map_or("", |(folder, _)| folder));
    node.put(&path, text, "600");
}

fn below<'a>(node: &'a Node, folder: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    node.files.iter().filter_map(move |(path, file)| Some((path.strip_prefix(folder)?, file.text.as_str())))
}

/// The fields of each stored version.
fn versions(node: &Node) -> impl Iterator<Item = Vec<&str>> {
    below(node, "/etc/bricklayer/controls/versions/").map(|(_, line)| line.trim_end().split('\t').collect())
}

/// The path and the text of each file of a version.
fn files(node: &Node, name: &str) -> Vec<(String, String)> {
    let fields = text(node, &format!("versions/{name}")).unwrap_or_default().trim_end().split('\t').skip(9);
    fields.filter_map(|it| it.split_once(' ')).filter_map(|(path, text)| decoded(path).zip(decoded(text))).collect()
}

/// Simulates `query-controls`.
pub(crate) fn query(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let mut rows = format!("machine\tx86_64\nlogin\troot 22\nhost\tssh-ed25519 {}\n", digest(at.as_str()));
    let mut row = |kind: &str, values: Option<&str>| {
        for value in values.unwrap_or_default().lines() {
            _ = writeln!(rows, "{kind}\t{value}");
        }
    };
    versions(node).for_each(|fields| row("version", Some(&fields[..fields.len().min(8)].join("\t"))));
    versions(node).filter(|fields| fields.get(8) != Some(&"-")).for_each(|it| row("secrets", it.get(1).copied()));
    let copy = text(node, "spec/bricklayer.yaml");
    let current = text(node, "current").filter(|_| copy.is_some());
    row("current", current);
    let is_edited = current.is_some_and(|it| files(node, it).first().map(|(_, text)| text.as_str()) != copy);
    row("unapplied", is_edited.then_some("bricklayer.yaml"));
    row("binary", node.files.get(BINARY).map(|it| it.text.as_str()));
    for (kind, name) in [("site", "site"), ("knows", "known_hosts"), ("key", "key"), ("next", "key.next")] {
        row(kind, text(node, name));
    }
    let authorized = node.files.get(AUTHORIZED).filter(|_| text(node, "site").is_some());
    authorized
        .iter()
        .flat_map(|it| it.text.lines())
        .filter(|it| it.contains(PEER_MARK))
        .for_each(|it| row("trusts", Some(it)));
    for name in ["password", "page.pem"] {
        row("has", text(node, name).map(|_| name));
    }
    row("has", node.files.get(LINK).map(|_| "command"));
    below(node, "/run/bricklayer/operators/").for_each(|(owner, _)| row("operator", owner.split(':').next()));
    printed(rows)
}

/// Simulates `check-spec`.
pub(crate) fn check_spec(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let same = versions(&world.nodes[at]).filter(|fields| fields.get(8) == Some(&call.stdin));
    printed(same.flat_map(|fields| [fields[1], "\n"]).collect::<String>())
}

/// Simulates `cut -f N FILE` and `cut -f N- FILE`.
pub(crate) fn cut(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["-f", fields, path] = call.args else { return failed(1, "cut: the simulator requires -f and a file\n") };
    let Some(file) = world.nodes[at].files.get(*path) else {
        return failed(1, format!("cut: {path}: No such file or directory\n"));
    };
    let (first, count) = fields.strip_suffix('-').map_or((*fields, 1), |first| (first, usize::MAX));
    let skipped = first.parse::<usize>().map_or(0, |it| it.saturating_sub(1));
    let cut = |line: &str| line.split('\t').skip(skipped).take(count).collect::<Vec<_>>().join("\t") + "\n";
    printed(file.text.lines().map(cut).collect::<String>())
}

/// Simulates `store-spec [NAME]`.
pub(crate) fn store_spec(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = world.node_mut(at);
    put(node, "format", "1\n");
    for line in call.stdin.split_inclusive('\n') {
        put(node, &format!("versions/{}", line.split('\t').nth(1).unwrap_or_default()), line);
    }
    let Some(name) = call.args.first() else { return silent() };
    if text(node, &format!("versions/{name}")).is_none() {
        return failed(1, format!("cut: versions/{name}: No such file or directory\n"));
    }
    for (path, old) in files(node, text(node, "current").unwrap_or_default()) {
        if text(node, &format!("spec/{path}")) == Some(&old) {
            node.files.remove(&format!("{FOLDER}spec/{path}"));
        }
    }
    for (path, text) in files(node, name) {
        put(node, &format!("spec/{path}"), &text);
    }
    put(node, "current", name);
    silent()
}

/// Simulates `install-binary ID BUILD`.
pub(crate) fn install_binary(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_, build] = call.args else { return failed(2, "install-binary: ID BUILD\n") };
    world.node_mut(at).put(BINARY, &format!("{} {build}", env!("CARGO_PKG_VERSION")), "755");
    silent()
}

/// Simulates `link-command`.
pub(crate) fn link_command(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    world.node_mut(at).put(LINK, BINARY, "777");
    silent()
}

/// Simulates `make-login NODE USER PORT [next]`. A file has only the public part of its key.
pub(crate) fn make_login(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let (now, node) = (world.clock_ms, world.node_mut(at));
    for name in ["key", "page.pem"].into_iter().chain(call.args.get(3).map(|_| "key.next")) {
        if text(node, name).is_none() {
            put(node, name, &format!("ssh-ed25519 {}", digest(&format!("{at} {name} {now}"))));
        }
    }
    put(node, "site", &call.args[..call.args.len().min(3)].join(" "));
    silent()
}

/// Simulates `use-next-key`.
pub(crate) fn use_next_key(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = world.node_mut(at);
    if let Some(next) = node.files.remove(&[FOLDER, "key.next"].concat()) {
        put(node, "key", &next.text);
    }
    silent()
}

fn rows(input: &str, kind: &str) -> String {
    input.split_inclusive('\n').filter_map(|row| row.strip_prefix(kind)).collect()
}

fn authorize(node: &mut Node, lines: &str) {
    let old = node.files.remove(AUTHORIZED).map(|it| it.text.clone()).unwrap_or_default();
    let new: String = old.split_inclusive('\n').filter(|it| !it.contains(PEER_MARK)).chain([lines]).collect();
    if !new.is_empty() {
        node.put(AUTHORIZED, &new, "600");
    }
}

/// Simulates `trust-nodes`.
pub(crate) fn trust_nodes(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = world.node_mut(at);
    put(node, "known_hosts", &rows(call.stdin, "knows\t"));
    authorize(node, &rows(call.stdin, "trusts\t"));
    silent()
}

/// Simulates `make-password PATH`.
pub(crate) fn make_password(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = world.node_mut(at);
    if text(node, "password").is_none() {
        put(node, "password", &format!("{}\n", digest(at.as_str())));
    }
    silent()
}

/// Simulates `remove-controls`.
pub(crate) fn remove(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = world.node_mut(at);
    authorize(node, "");
    node.files.remove(LINK);
    owned::remove(node, call.stdin);
    silent()
}
