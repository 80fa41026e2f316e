//! Simulates `gluster volume create`.

use super::arguments::{BrickArguments, parse};
use super::staging::{SAME_SERVER, Staging, shares_a_node, stage};
use super::transaction::{self, begin_failed};
use super::xml::{accepted, answer, refused};
use crate::gluster::address_family;
use crate::gluster::state::{BrickRef, Volume};
use crate::program::failed;
use crate::{NodeName, Output, World};

const USAGE: &str = "\nUsage:\nvolume create <NEW-VOLNAME> [[replica <COUNT> [arbiter <COUNT>]]|[replica 2 thin-arbiter \
    1]] [disperse [<COUNT>]] [disperse-data <COUNT>] [redundancy <COUNT>] [transport <tcp|rdma|tcp,rdma>] <NEW-BRICK> \
    <TA-BRICK>... [force]\n\n";

/// The words that cannot be the name of a volume.
const RESERVED: &str = "volume type help subvolumes option end-volume all volume_not_in_ring description force \
    snap-max-hard-limit snap-max-soft-limit auto-delete activate-on-create";

/// Simulates `volume create NAME ...`.
pub fn create(world: &mut World, at: &NodeName, words: &[&str]) -> Output {
    let Some((name, words)) = words.split_first() else { return failed(1, USAGE) };
    if RESERVED.split(' ').any(|word| word == *name) {
        return failed(1, format!("\"{name}\" cannot be the name of a volume.\n{USAGE}"));
    }
    let is_invalid = |c: &char| !(c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
    if let Some(invalid) = name.chars().find(is_invalid) {
        let error = format!("Volume name should not contain \"{invalid}\" character.\n");
        return failed(1, error + "Volume names can onlycontain alphanumeric, '-' and '_' characters.\n" + USAGE);
    }
    let arguments = match parse(words) {
        Ok(arguments) => arguments,
        Err(error) => return failed(1, error + USAGE),
    };
    if world.nodes[at].volume(name).is_some() {
        return answer(-1, 0, &format!("Volume {name} already exists"), |_| {});
    }
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, None, None),
    };
    let size = arguments.disperse.max(arguments.replica.unwrap_or(1));
    if !arguments.force && size > 1 && shares_a_node(world, at, &arguments.bricks, size) {
        return refused(SAME_SERVER);
    }
    let id = world.uuid();
    let staging = Staging { at, members: &members, volume_id: &id, force: arguments.force };
    let (bricks, warning) = match stage(world, &staging, &arguments.bricks, "Staging failed on %. Error: ") {
        Ok(staged) => staged,
        Err(error) => return refused(&error),
    };
    if bricks.len() % size != 0 {
        return refused("Failed to create volume files");
    }
    let volume = new_volume(name, id, &arguments, bricks, address_family::name(world.nodes[at].glusterd.uses_ipv6));
    for member in &members {
        world.node_mut(member).glusterd.store_volume(volume.clone());
        crate::gluster::versions::forget_unknown_option(world.node_mut(member));
    }
    answer(0, 0, &warning, |xml| {
        xml.element("volCreate", |xml| {
            xml.element("volume", |xml| {
                xml.leaf("name", &volume.name);
                xml.leaf("id", &volume.id);
            });
        });
    })
}

/// A volume that was just created, with the options that glusterd sets by default.
fn new_volume(name: &str, id: String, arguments: &BrickArguments<'_>, bricks: Vec<BrickRef>, family: &str) -> Volume {
    let replica = arguments.replica.unwrap_or(1);
    let options: &[(&str, &str)] = &[
        ("cluster.granular-entry-heal", "on"),
        ("storage.fips-mode-rchecksum", "on"),
        (address_family::OPTION, family),
        ("nfs.disable", "on"),
        ("performance.client-io-threads", "off"),
    ];
    let options = if replica > 1 { options } else { &options[1..4] };
    Volume {
        name: name.to_owned(),
        id,
        status: 0,
        version: 1,
        replica,
        arbiter: arguments.arbiter,
        disperse: arguments.disperse,
        redundancy: arguments.redundancy,
        rebalance: None,
        task: None,
        bricks,
        limits: std::collections::BTreeMap::new(),
        options: options.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
    }
}

/// The XML output of a successful `gluster` command, with the volume's name and ID in the element `tag`.
pub fn accepted_volume(tag: &str, volume: &Volume) -> Output {
    accepted(|xml| {
        xml.element(tag, |xml| {
            xml.element("volume", |xml| {
                xml.leaf("name", &volume.name);
                xml.leaf("id", &volume.id);
            });
        });
    })
}
