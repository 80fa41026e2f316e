//! Repairs the blocks that have failed their checksum when the service read them.
//!
//! btrfs counts such reads, but does not keep their places. So this checks the shards that the server of the image has
//! read, from the latest on. If it fails halfway, the next failed read starts it again.

use std::sync::Arc;

use super::checksums::{Shard, image_id};
use super::inner_files::shard_path;
use super::job::now;
use super::pace::{Pace, RealClock};
use super::request::Request;
use super::set::ReplicaSet;
use super::store::Progress;
use super::volume::{GlusterVolume, Volume};
use crate::error::Result;
use crate::image::corruption;
use crate::image::places::Places;
use crate::system::say;

/// In bytes per second, like the default of a comparison.
const RATE: &str = "50000000";

pub fn repair(name: &str) -> Result<()> {
    let (volume, places, request) = (GlusterVolume(name), Places::of_service(name), Request::parse(&["full", RATE])?);
    let progress = Progress::new(places.run.join("block-repair"), &request);
    let pace = Arc::new(Pace::new(request.rate, Arc::new(RealClock), progress));
    for trees in volume.replica_sets()? {
        let set = ReplicaSet { trees, pace: pace.clone(), compares_contents: true };
        volume.require_settled(&set.trees)?;
        let Some(image) = image_id(&set)? else { continue };
        let (suspects, mut repaired) = (corruption::take_suspects(&places)?, 0);
        say!("{}: a read has failed its checksum; checking {} shards", now("%Y-%m-%dT%H:%M:%SZ"), suspects.len());
        for number in suspects {
            repaired += Shard::at(&set, &shard_path(image, number))?.map_or(Ok(0), |it| it.repair())?;
        }
        if repaired == 0 {
            say!("no replica has a better version of any block; if a file still cannot be read, restore it");
        }
    }
    Ok(())
}
