//! Simulates the command `gluster` of glusterfs 10.3 with the options `--mode=script --xml`.
//!
//! It prints the same text as the real program, byte for byte where bricklayer reads it. The text was recorded on real
//! nodes (`tests/samples`). Like the real program, it exits with 0 for most refused commands.

use super::{
    add_brick, bitrot, create, heal, info, lifecycle, options, peers, pool_options, quota, rebalance, remove_brick,
    replace_brick, reset_brick, status,
};
use crate::program::{Call, failed};
use crate::{NodeName, Output, World};

const USAGE: &str = "\n Usage: gluster [options] <help> <peer> <pool> <volume>\n Options:\n --help  Shows the help \
    information\n --version  Shows the version\n --print-logdir  Shows the log directory\n --print-statedumpdir Shows \
    the state dump directory\n\n";
const NOT_RUNNING: &str = "Connection failed. Please check if gluster daemon is operational.\n";

pub fn gluster(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let mut words = Vec::new();
    for &arg in call.args {
        match arg {
            "--mode=script" | "--xml" | "--wignore" => {}
            _ if words.is_empty() && arg.starts_with("--") => {
                let stdout = format!("unrecognized option {arg}\n{USAGE}");
                return Output { status: 255, stdout, stderr: String::new() };
            }
            _ => words.push(arg),
        }
    }
    if !world.nodes[at].serves() {
        return Output { status: 1, stdout: NOT_RUNNING.to_owned(), stderr: String::new() };
    }
    match words.as_slice() {
        ["peer", "status"] => peers::status(world, at),
        ["pool", "list"] => peers::pool_list(world, at),
        ["peer", "probe", host] => peers::probe(world, at, host),
        ["peer", "detach", host] => peers::detach(world, at, host, false),
        ["peer", "detach", host, "force"] => peers::detach(world, at, host, true),
        ["volume", verb, rest @ ..] => volume(world, at, verb, rest).unwrap_or_else(|| unrecognized(&words)),
        _ => unrecognized(&words),
    }
}

/// The script `heal-now`. Simulated bricks lose no files, so it only starts self-heal.
pub fn heal_now(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    gluster(world, at, &Call { args: &[&["volume", "heal"], call.args].concat(), stdin: "" })
}

/// Runs `gluster volume`. Returns `None` if the command does not exist.
fn volume(world: &mut World, at: &NodeName, verb: &str, rest: &[&str]) -> Option<Output> {
    Some(match (verb, rest) {
        ("info", [] | ["all"]) => info::info(world, at, None),
        ("info", [volume]) => info::info(world, at, Some(volume)),
        ("get", ["all", "all"]) => pool_options::get(world, at),
        ("get", [volume, option]) => info::get(world, at, volume, option),
        ("status", [] | ["all"]) => status::status(world, at, None),
        ("status", [volume]) => status::status(world, at, Some(volume)),
        ("heal", [volume]) => heal::launch(world, at, volume, "index"),
        ("heal", [volume, "full"]) => heal::launch(world, at, volume, "full"),
        ("heal", [volume, "info"]) => heal::info(world, at, volume, false),
        ("heal", [volume, "info", "summary"]) => heal::info(world, at, volume, true),
        ("heal", [volume, "granular-entry-heal", switch @ ("enable" | "disable")]) => {
            options::granular_heal(world, at, volume, switch)
        }
        ("quota", [volume, words @ ..]) => quota::quota(world, at, volume, words)?,
        ("inode-quota", [volume, "enable"]) => quota::quota(world, at, volume, &["enable-objects"])?,
        ("bitrot", [volume, words @ ..]) => bitrot::bitrot(world, at, volume, words)?,
        ("create", words) => create::create(world, at, words),
        ("add-brick", words) => add_brick::add_brick(world, at, words),
        ("remove-brick", words) => remove_brick::remove_brick(world, at, words),
        ("reset-brick", words) => reset_brick::reset_brick(world, at, words),
        ("replace-brick", words) => replace_brick::replace_brick(world, at, words),
        ("start", [volume]) => lifecycle::start(world, at, volume, false),
        ("start", [volume, "force"]) => lifecycle::start(world, at, volume, true),
        ("stop", [volume]) => lifecycle::stop(world, at, volume, false),
        ("stop", [volume, "force"]) => lifecycle::stop(world, at, volume, true),
        ("rebalance", [volume, "fix-layout", "start"]) => rebalance::start(world, at, volume, true),
        ("rebalance", [volume, "start"]) => rebalance::start(world, at, volume, false),
        ("rebalance", [volume, "status"]) => rebalance::status(world, at, volume),
        ("delete", [volume]) => lifecycle::delete(world, at, volume),
        ("set", ["all", option, value]) => pool_options::set(world, at, option, value),
        ("set", [volume, "group", group]) => options::set_group(world, at, volume, group),
        ("set", [volume, pairs @ ..]) => options::set(world, at, volume, pairs),
        ("reset", [volume]) => options::reset(world, at, volume, None),
        ("reset", [volume, option]) => options::reset(world, at, volume, Some(option)),
        ("get" | "heal" | "start" | "stop" | "delete" | "set" | "reset", _) => usage(verb),
        _ => return None,
    })
}

fn usage(verb: &str) -> Output {
    let arguments = match verb {
        "get" => "<VOLNAME|all> <key|all>",
        "heal" => {
            "<VOLNAME> [enable | disable | full |statistics [heal-count [replica <HOSTNAME:BRICKNAME>]] |info \
            [summary | split-brain] |split-brain {bigger-file <FILE> | latest-mtime <FILE> |source-brick \
            <HOSTNAME:BRICKNAME> [<FILE>]} |granular-entry-heal {enable | disable}]"
        }
        "start" | "stop" => "<VOLNAME> [force]",
        "set" => "<VOLNAME> group <GROUP>",
        "reset" => "<VOLNAME> [option] [force]",
        _ => "<VOLNAME>",
    };
    failed(1, format!("\nUsage:\nvolume {verb} {arguments}\n\n"))
}

fn unrecognized(words: &[&str]) -> Output {
    const KNOWN: [&str; 16] = [
        "peer", "pool", "volume", "status", "probe", "detach", "list", "info", "get", "heal", "create", "start",
        "stop", "delete", "set", "reset",
    ];
    let unknown = words.iter().take(2).position(|word| !KNOWN.contains(word));
    let first_line = match unknown {
        Some(position) => format!("unrecognized word: {} (position {position})\n", words[position]),
        None => "unrecognized command\n".to_owned(),
    };
    Output { status: 1, stdout: first_line + USAGE, stderr: String::new() }
}
