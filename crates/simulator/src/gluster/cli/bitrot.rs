//! Simulates `gluster volume bitrot`, which prints no XML.

use super::transaction::{self, begin_failed_without_xml, no_such_volume};
use crate::gluster::state::Volume;
use crate::program::{failed, printed};
use crate::{NodeName, Output, World};

const FAILED: &str = "Bitrot command failed : ";

/// Simulates `volume bitrot VOLUME WORD...`. Returns `None` if there is no such command.
pub fn bitrot(world: &mut World, at: &NodeName, name: &str, words: &[&str]) -> Option<Output> {
    let is_set = |what: &str, value: &str| format!("{what} is set to {value} successfully");
    let (options, done): (&[(&str, &str)], String) = match *words {
        ["enable"] => (&[("features.bitrot", "on"), ("features.scrub", "Active")], "success bitrot enabled".to_owned()),
        ["disable"] => {
            (&[("features.bitrot", "off"), ("features.scrub", "Inactive")], "success bitrot disabled".to_owned())
        }
        ["scrub", "pause"] => (&[("features.scrub", "pause")], "scrubber paused".to_owned()),
        ["scrub", "resume"] => (&[("features.scrub", "Active")], "scrubber resumed".to_owned()),
        ["scrub-throttle", value @ ("lazy" | "normal" | "aggressive")] => {
            (&[("features.scrub-throttle", value)], is_set(words[0], value))
        }
        ["scrub-frequency", value @ ("minute" | "hourly" | "daily" | "weekly" | "biweekly" | "monthly")] => {
            (&[("features.scrub-freq", value)], is_set(words[0], value))
        }
        _ => return None,
    };
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return Some(begin_failed_without_xml(reason, name, FAILED)),
    };
    let volume = world.nodes[at].volume(name);
    if let Some(error) = volume.map_or_else(|| Some(no_such_volume(name)), |volume| refusal(volume, words)) {
        return Some(failed(1, format!("{FAILED}{error}\n")));
    }
    transaction::commit(world, &members, name, |copy| {
        for (option, value) in options {
            copy.set_option(option, value);
        }
    });
    Some(printed(format!("volume bitrot: {done} for volume {name}\n")))
}

fn refusal(volume: &Volume, words: &[&str]) -> Option<String> {
    let (name, is_on) = (&volume.name, volume.option("features.bitrot") == Some("on"));
    let is_paused = volume.option("features.scrub") == Some("pause");
    Some(match *words {
        _ if !volume.started() => "Volume is stopped, start volume before executing bit rot command.".to_owned(),
        ["enable"] => is_on.then(|| "Bitrot is already enabled".to_owned())?,
        _ if !is_on => format!("Bitrot is not enabled on volume {name}"),
        ["scrub", verb] if is_paused == (verb == "pause") => format!("Scrub is already {verb}d for volume {name}"),
        _ => return None,
    })
}
