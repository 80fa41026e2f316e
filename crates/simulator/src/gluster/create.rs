//! Simulates `gluster volume create`. Also parses the arguments that it has in common with `volume add-brick`.

use super::add_brick::{Staging, shares_a_node, stage};
use super::transaction::{self, begin_failed};
use super::xml::{accepted, answer, refused};
use crate::call_and_output::failed;
use crate::node_state::{BrickRef, Volume};
use crate::world::World;
use crate::{NodeName, Output};

const USAGE: &str = "\nUsage:\nvolume create <NEW-VOLNAME> [[replica <COUNT> [arbiter <COUNT>]]|[replica 2 thin-arbiter \
    1]] [disperse [<COUNT>]] [disperse-data <COUNT>] [redundancy <COUNT>] [transport <tcp|rdma|tcp,rdma>] <NEW-BRICK> \
    <TA-BRICK>... [force]\n\n";

/// The layout and bricks in the arguments of `gluster volume create` or `add-brick`.
pub struct BrickArguments<'a> {
    pub replica: Option<usize>,
    pub arbiter: usize,
    pub disperse: usize,
    pub redundancy: usize,
    pub bricks: Vec<(&'a str, &'a str)>,
    pub force: bool,
}

/// Parses the arguments after the name of the volume. Returns the error that `gluster` prints if they are invalid.
pub fn parse<'a>(words: &[&'a str]) -> Result<BrickArguments<'a>, String> {
    let mut arguments =
        BrickArguments { replica: None, arbiter: 0, disperse: 0, redundancy: 0, bricks: Vec::new(), force: false };
    let mut words = words.iter().peekable();
    while let Some(&word) = words.next() {
        let mut count = || words.next().and_then(|number| number.parse::<usize>().ok()).ok_or_else(String::new);
        match word {
            "replica" => match count()? {
                0 | 1 => return Err("replica count should be greater than 1\n".to_owned()),
                replica => arguments.replica = Some(replica),
            },
            "arbiter" => arguments.arbiter = count()?,
            "disperse" => match count()? {
                // The real program also prints the second line, although it is wrong.
                0..=2 => return Err("disperse count must be greater than 2\ndisperse option given twice\n".to_owned()),
                disperse => arguments.disperse = disperse,
            },
            "redundancy" => arguments.redundancy = count()?,
            "transport" => _ = words.next(),
            "force" if words.peek().is_none() => arguments.force = true,
            _ => match word.split_once(':') {
                Some((host, path)) if path.starts_with('/') && !host.is_empty() => arguments.bricks.push((host, path)),
                _ => return Err(format!("Wrong brick type: {word}, use <HOSTNAME>:<export-dir-abs-path>\n")),
            },
        }
    }
    check(arguments)
}

fn check(mut arguments: BrickArguments<'_>) -> Result<BrickArguments<'_>, String> {
    if arguments.disperse > 0 {
        arguments.redundancy = arguments.redundancy.max(1);
        let limit = arguments.disperse.div_ceil(2);
        if arguments.redundancy >= limit {
            return Err(format!(
                "redundancy must be greater than or equal to 1 and less than {limit} for a disperse {} volume\n",
                arguments.disperse
            ));
        }
    }
    if arguments.bricks.is_empty() {
        return Err(String::new());
    }
    let mut seen = std::collections::BTreeSet::new();
    match arguments.bricks.iter().find(|brick| !seen.insert(**brick)) {
        Some((host, path)) => Err(format!("Found duplicate exports {host}:{path}\n")),
        None => Ok(arguments),
    }
}

/// Simulates `volume create NAME ...`.
pub fn create(world: &mut World, at: &NodeName, words: &[&str]) -> Output {
    let Some((name, words)) = words.split_first() else { return failed(1, USAGE) };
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
    let volume = new_volume(name, id, &arguments, bricks);
    for member in &members {
        world.node_mut(member).glusterd.store_volume(volume.clone());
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

/// The error if two bricks of a set are on the same node.
pub const SAME_SERVER: &str = "Multiple bricks of a replicate volume are present on the same server. This setup is not \
    optimal. Bricks should be on different nodes to have best fault tolerant configuration. Use 'force' at the end of \
    the command if you want to override this behavior. ";

/// A volume that was just created, with the options that glusterd sets by default.
fn new_volume(name: &str, id: String, arguments: &BrickArguments<'_>, bricks: Vec<BrickRef>) -> Volume {
    let replica = arguments.replica.unwrap_or(1);
    let options: &[(&str, &str)] = &[
        ("cluster.granular-entry-heal", "on"),
        ("storage.fips-mode-rchecksum", "on"),
        ("transport.address-family", "inet"),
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
        bricks,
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
