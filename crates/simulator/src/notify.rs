//! Simulates the installed notifications. Every server accepts a test, and no incident is reported.

use std::fmt::Write;

use crate::host::owned;
use crate::program::{Call, printed, silent};
use crate::world::node::Node;
use crate::{File, NodeName, Output, World};

pub(crate) const PROGRAM: &str = "/usr/local/lib/bricklayer/notify";
const SETTINGS: &str = "/etc/bricklayer/notify/";
const WORKED: &str = "/var/lib/bricklayer/notify/worked.";
const FAILED: &str = "/run/bricklayer/notify/failed.";

/// Each file with its channel and its extension.
fn files(node: &Node) -> impl Iterator<Item = ((&str, &str), &File)> {
    node.files.iter().filter_map(|(path, file)| Some((path.strip_prefix(SETTINGS)?.split_once('.')?, file)))
}

/// Simulates `query-notify`.
pub(crate) fn query(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let (node, mut text) = (&world.nodes[at], String::new());
    for ((channel, extension), file) in files(node) {
        _ = writeln!(text, "file\t{channel}\t{extension}");
        if node.files.get(&[WORKED, channel].concat()).is_none_or(|it| it.written_ms < file.written_ms) {
            _ = writeln!(text, "untested\t{channel}\t-");
        }
        if let Some(failure) = node.files.get(&[FAILED, channel].concat()) {
            _ = writeln!(text, "failed\t{channel}\t{}", failure.text);
        }
    }
    text.extend(node.files.contains_key(PROGRAM).then_some("round\t-\t0\n"));
    printed(text)
}

/// Simulates `notify test`.
pub(crate) fn test(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let (now, node, mut text) = (world.clock_ms, world.node_mut(at), String::new());
    let channels: Vec<String> =
        files(node).filter(|((_, it), _)| *it == "json").map(|((it, _), _)| it.into()).collect();
    for channel in &channels {
        let url = node.files.get(&format!("{SETTINGS}{channel}.url"));
        let (prefix, result) = match url {
            Some(url) if !url.text.starts_with("http") => {
                (FAILED, "the secret `url` must have a URL that begins with https:// or http://")
            }
            _ => (WORKED, "-"),
        };
        let mut file = File::new(result, "644");
        file.written_ms = now;
        node.files.remove(&[FAILED, channel].concat());
        node.files.insert([prefix, channel].concat(), file);
        _ = writeln!(text, "{channel}\t{result}");
    }
    printed(text)
}

/// Simulates `remove-notify`.
pub(crate) fn remove(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    owned::remove(world.node_mut(at), call.stdin);
    silent()
}
