//! Takes, thins out and restores the snapshots of an image. `README.md` describes the command line.

mod changes;
pub mod keeper;
mod policy;
mod report;
pub mod reserve;
mod store;
mod upkeep;

use std::io;

use self::store::{Reason, Store};
use crate::error::{Kind, Result, fail};
use crate::image::places::Places;
use crate::image::{header, session};
use crate::system::say;

pub const COMMAND: &str = "snapshots";

pub fn main(volume: &str, arguments: &[&str]) -> Result<()> {
    match *arguments {
        [keeper::COMMAND] => keeper::run(volume),
        ["list"] => with_store(volume, |store| {
            // Full storage must not hide the snapshots.
            _ = store.take(Reason::Probe);
            _ = upkeep::review(store, header::read(store.places)?.snapshots.unwrap_or_default());
            Ok(Some(report::text(store)?))
        }),
        ["before-update"] => {
            let settings = io::read_to_string(io::stdin())?;
            with_store(volume, |store| upkeep::take_before_update(store, &settings))
        }
        ["take", reason @ ("manual" | "backup")] => {
            with_store(volume, |store| Ok(Some(store.take(reason.parse().unwrap_or_default())?.name)))
        }
        ["remove", name] => with_store(volume, |store| upkeep::remove(store, name).map(|()| None)),
        ["release"] => with_store(volume, |store| upkeep::release(store).map(|()| None)),
        ["rollback", name] => with_store(volume, |store| {
            if *store.places != Places::of_job(volume) {
                fail!(Busy: "the service still has the image on volume {volume} mounted");
            }
            upkeep::roll_back(store, name).map(Some)
        }),
        _ => fail!("usage: image {COMMAND} VOLUME list|take manual|remove NAME|release|rollback NAME"),
    }
}

/// Prints the result once it is on the bricks.
fn with_store(volume: &str, work: impl FnOnce(&Store<'_>) -> Result<Option<String>>) -> Result<()> {
    // A refusal is no failure of the file system.
    let outcome = session::with_mount(volume, |places| {
        if header::read(places)?.snapshots.is_none() {
            return Ok(Err(Kind::Refused.because(format_args!("the image on volume {volume} has no snapshots"))));
        }
        let store = Store::of(places);
        let outcome = work(&store);
        _ = report::publish(&store);
        Ok(outcome)
    })?;
    outcome?.inspect(|line| say!("{line}"));
    Ok(())
}
