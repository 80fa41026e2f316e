//! Runs slow work in a systemd unit, so that it outlasts the connection of bricklayer, and reports how far it is.

use std::fs;
use std::path::{Path, PathBuf};

use super::create::{Shape, adjust, create};
use super::moves::{self, Direction};
use super::places::Places;
use super::{PROGRAM, reserve};
use crate::error::{Outcome, Result, fail};
use crate::layout::header::ImageState;
use crate::system::{files, units};

pub enum Task<'a> {
    Create(ImageState, Shape<'a>),
    Reserve { brick: &'a Path, size: u64 },
    Adjust(Shape<'a>),
    Move { direction: Direction, equal_at: Option<&'a str> },
    Convert(&'a str, Shape<'a>),
    RemoveFiles,
    RemoveImage,
}

impl<'a> Task<'a> {
    pub fn parse(words: &'a [&'a str]) -> Option<Self> {
        Some(match *words {
            ["create", state @ ("live" | "spare"), ref shape @ ..] => {
                let state = if state == "live" { ImageState::Live } else { ImageState::Spare };
                Self::Create(state, parse_shape(shape)?)
            }
            ["reserve", brick, size] => Self::Reserve { brick: Path::new(brick), size: size.parse().ok()? },
            ["adjust", ref shape @ ..] => Self::Adjust(parse_shape(shape)?),
            ["move", direction, version] => {
                Self::Move { direction: direction.parse().ok()?, equal_at: (version != "-").then_some(version) }
            }
            ["convert", version, ref shape @ ..] => Self::Convert(version, parse_shape(shape)?),
            ["remove-files"] => Self::RemoveFiles,
            ["remove-image"] => Self::RemoveImage,
            _ => return None,
        })
    }

    fn run(&self, volume: &str) -> Result<()> {
        match *self {
            Self::Create(state, ref shape) => {
                create(volume, shape, state)?;
                adjust(volume, shape)
            }
            Self::Reserve { brick, size } => reserve::reserve(volume, brick, size),
            Self::Adjust(ref shape) => adjust(volume, shape),
            Self::Move { direction, equal_at } => moves::move_files(volume, direction, equal_at),
            Self::Convert(version, ref shape) => moves::convert(volume, shape, version),
            Self::RemoveFiles => moves::remove_plain_copy(volume),
            Self::RemoveImage => moves::remove_image(volume),
        }
    }
}

fn parse_shape<'a>(words: &'a [&'a str]) -> Option<Shape<'a>> {
    let (snapshots, words) = match words {
        ["--snapshots", counts, rest @ ..] => (Some(counts.parse().ok()?), rest),
        _ => (None, words),
    };
    let (size, outline) = words.split_first()?;
    Some(Shape { size: size.parse().ok()?, snapshots, outline })
}

fn failure_note(volume: &str) -> PathBuf {
    Places::of_service(volume).run.join("failure")
}

pub fn start(volume: &str, task: &[&str]) -> Result<()> {
    let unit = format!("bricklayer-image-{volume}.service");
    if units::is_active(&unit) {
        fail!(Busy: "another job for the image on volume {volume} is still running");
    }
    files::make_folder(Places::of_service(volume).run)?;
    report(volume, "starting")?;
    // The job removes this note only if it succeeds.
    fs::write(failure_note(volume), "it was interrupted").at(failure_note(volume))?;
    let description = format!("Description=bricklayer: image on {volume}");
    units::start_transient(&unit, &[&description], [PROGRAM, "job", volume].iter().chain(task))
}

pub fn run(volume: &str, task: &Task<'_>) -> Result<()> {
    task.run(volume).inspect_err(|error| _ = fs::write(failure_note(volume), error.to_string()))?;
    files::remove(failure_note(volume)).map(drop)
}

pub fn report(volume: &str, activity: &str) -> Result<()> {
    files::replace(&Places::of_service(volume).run.join("progress"), activity, 0o644)
}

pub fn report_share(volume: &str, activity: &str, done: u64, total: u64) -> Result<()> {
    match (100 * u128::from(done)).checked_div(total.into()) {
        Some(percent) => report(volume, &format!("{activity}, {percent} %")),
        None => report(volume, activity),
    }
}
