//! Simulates the program `history`. A simulated image has no files, so it finds no path.

use serde_json::{Value, json};

use super::snapshots::{name, now};
use super::{has_mounted, open};
use crate::program::{Call, failed, printed};
use crate::{NodeName, Output, World};

pub(crate) const PROGRAM: &str = "/usr/local/lib/bricklayer/history";

pub(crate) fn run(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["versions", volume, _, paths @ ..] = call.args else { return failed(1, "that is not a command\n") };
    let Some(image) = open(world, at, volume).ok().filter(|_| has_mounted(&world.nodes[at], volume)) else {
        return failed(1, format!("no service has mounted volume {volume}\n"));
    };
    let names = std::iter::once(String::new()).chain(image.snapshots.iter().map(name));
    let copies: Vec<_> = names.map(|name| json!({"name": name, "found": vec![Value::Null; paths.len()]})).collect();
    printed(format!("{}\n", json!({"now": now(world), "copies": copies})))
}
