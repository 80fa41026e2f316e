//! Simulates `gluster volume set all` and `volume get all all`, for the options of the whole pool.

use super::transaction::{self, begin_failed};
use super::xml::{accepted, accepted_operation, refused_operation};
use crate::gluster::state::{PoolOptions, is_true};
use crate::gluster::versions::{self, OP_VERSION};
use crate::program::{Call, failed, printed};
use crate::{NodeName, Output, World};

const UNSUCCESSFUL: &str = "Set volume unsuccessful";
/// The options and their defaults, in the order in which glusterd lists them.
const DEFAULTS: [(&str, &str); 10] = [
    ("cluster.server-quorum-ratio", "51 (DEFAULT)"),
    ("cluster.enable-shared-storage", "disable (DEFAULT)"),
    ("cluster.op-version", "100000"),
    ("cluster.max-op-version", "100000"),
    ("cluster.brick-multiplex", "disable (DEFAULT)"),
    ("cluster.max-bricks-per-process", "250 (DEFAULT)"),
    ("glusterd.vol_count_per_thread", "100 (DEFAULT)"),
    ("cluster.localtime-logging", "disable (DEFAULT)"),
    ("cluster.daemon-log-level", "INFO (DEFAULT)"),
    ("cluster.brick-graceful-cleanup", "disable (DEFAULT)"),
];

pub fn exists(option: &str) -> bool {
    DEFAULTS.iter().any(|(name, _)| *name == option)
}

pub fn get(world: &World, at: &NodeName) -> Output {
    let mut set = world.nodes[at].glusterd.pool_options.values.clone();
    set.insert("cluster.max-op-version".to_owned(), versions::max_op_version(world).to_string());
    accepted(|xml| {
        xml.element("volGetopts", |xml| {
            xml.leaf("count", DEFAULTS.len());
            for (name, default) in DEFAULTS {
                xml.element("Opt", |xml| {
                    xml.leaf("Option", name);
                    xml.leaf("Value", set.get(name).map_or(default, String::as_str));
                });
            }
        });
    })
}

pub fn set(world: &mut World, at: &NodeName, option: &str, value: &str) -> Output {
    let members = match transaction::begin(world, at, "all") {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, None, Some(("volSet", UNSUCCESSFUL))),
    };
    let mut options = world.nodes[at].glusterd.pool_options.clone();
    if let Some(error) =
        refusal(&options, (versions::op_version(&world.nodes[at]), versions::max_op_version(world)), option, value)
    {
        return refused_operation(30800, &error, "volSet", UNSUCCESSFUL);
    }
    options.values.insert(option.to_owned(), value.to_owned());
    options.version += 1;
    for member in &members {
        world.node_mut(member).glusterd.pool_options = options.clone();
    }
    accepted_operation("volSet", "Set volume successful")
}

/// Simulates `raise-op-version VERSION`.
pub fn raise_op_version(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let before = versions::op_version(&world.nodes[at]);
    set(world, at, OP_VERSION, &call.args.concat());
    if versions::op_version(&world.nodes[at]) == before {
        failed(1, "volume set: failed\n")
    } else {
        printed("volume set: success\n")
    }
}

fn refusal(options: &PoolOptions, (now, max): (u32, u32), option: &str, value: &str) -> Option<String> {
    let multiplexes = options.values.get("cluster.brick-multiplex").is_some_and(|value| is_true(value));
    Some(match option {
        OP_VERSION if value.parse::<u32>().is_ok_and(|version| version > max) => {
            format!("Required op_version ({value}) is not supported. Max supported op version is {max}")
        }
        OP_VERSION if !value.parse::<u32>().is_ok_and(|version| version > now) => {
            format!(
                "Required op-version ({value}) should not be equal or lower than current cluster op-version ({now})."
            )
        }
        "cluster.max-op-version" => "Not a valid option to set".to_owned(),
        "cluster.max-bricks-per-process" if !multiplexes => "Brick-multiplexing is not enabled. Please enable brick \
            multiplexing before trying to set this option."
            .to_owned(),
        "cluster.localtime-logging" if !["enable", "disable"].contains(&value) => {
            format!("Invalid option({value}). Valid options are 'enable' and 'disable'")
        }
        "cluster.daemon-log-level" if !["INFO", "WARNING", "ERROR", "DEBUG", "TRACE"].contains(&value) => {
            format!("Invalid option({value}). Valid options are 'INFO' or 'WARNING' or 'ERROR' or 'DEBUG' or  'TRACE'")
        }
        _ if exists(option) => return None,
        _ => "Not a valid option for all volumes".to_owned(),
    })
}
