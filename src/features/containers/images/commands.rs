//! Finds, pulls and copies the image of a container on a node. `../README.md` describes the scripts.

use std::collections::BTreeMap;
use std::time::Duration;

use super::COPIES;
use super::wanted::WantedImage;
use crate::desired::resources::container::repository;
use crate::model::{Command, NodeName, Output, Program, Query, ReadError, Script, Stdin, hash, script};
use crate::tools::{rows, succeeded};

const QUERY: Script = script!("query-container-image", "query-container-image.sh");
const LIST: Script = script!("list-container-images", "list-container-images.sh");
const PULL: Script = script!("pull-container-image", "keep-image.sh", "pull-container-image.sh");
const SAVE: Script = script!("save-container-image", "save-container-image.sh");
const LOAD: Script = script!("load-container-image", "keep-image.sh", "load-container-image.sh");
const LONGEST: Duration = Duration::from_secs(3600);

#[derive(Clone, Debug)]
pub(crate) struct PulledImage {
    pub(super) id: String,
    /// Identifies it in its registry.
    pub(super) digest: String,
    /// The directories in which its program keeps data.
    pub(super) volumes: Vec<String>,
}

pub(super) fn query(image: &WantedImage<'_>) -> Query<Option<PulledImage>> {
    let read = |output: &Output| {
        succeeded(output, "podman")?;
        match output.stdout.trim_end().split('\t').collect::<Vec<_>>()[..] {
            ["-"] => Ok(None),
            [id, digest, ref volumes @ ..] => {
                let volumes = volumes.iter().map(ToString::to_string).collect();
                Ok(Some(PulledImage { id: id.to_owned(), digest: digest.to_owned(), volumes }))
            }
            _ => Err(ReadError::Garbled("expected the id and the digest of an image".to_owned())),
        }
    };
    Query { command: Command::reads(Program::Script(QUERY), [&image.name]), read }
}

/// All images of the resource that `image` belongs to, by their names and without their volumes. Podman is too slow to
/// be asked for each image of an application.
pub(super) fn list(image: &WantedImage<'_>) -> Query<BTreeMap<String, PulledImage>> {
    let read = |output: &Output| {
        succeeded(output, "podman")?;
        let image = |[name, id, digest]: [&str; 3]| {
            (name.to_owned(), PulledImage { id: id.to_owned(), digest: digest.to_owned(), volumes: Vec::new() })
        };
        Ok(rows(&output.stdout)?.into_iter().map(image).collect())
    };
    Query { command: Command::reads(Program::Script(LIST), [repository(&image.name)]), read }
}

/// The file in which `like` travels to `node`. A pull that fails creates it there, and so asks for the copy.
pub(super) fn copy_file(like: &PulledImage, node: &NodeName) -> String {
    format!("{COPIES}/{}.{node}", &hash(&like.id)[..16])
}

fn others(image: &WantedImage<'_>, all: &[WantedImage<'_>]) -> Vec<String> {
    all.iter().map(|it| it.name.clone()).filter(|it| *it != image.name).collect()
}

/// Pulls the image that another node has, or else the one that the spec names now. `all` are those of its resource.
pub(super) fn pull(
    (image, node): (&WantedImage<'_>, &NodeName),
    like: Option<&PulledImage>,
    all: &[WantedImage<'_>],
) -> Command {
    let (source, id, file) = match like {
        Some(like) => (format!("{}@{}", repository(image.source), like.digest), like.id.clone(), copy_file(like, node)),
        None => (image.source.to_owned(), "-".to_owned(), "-".to_owned()),
    };
    let own = [image.name.clone(), source, id, image.source.to_owned(), file];
    let command = Command::changes(Program::Script(PULL), own.into_iter().chain(others(image, all))).within(LONGEST);
    match image.login {
        Some(login) => command.with_secret(login.clone()),
        None => command.with_input("{}".to_owned()),
    }
}

/// Gives `node` the image that `holder` has, without a registry.
pub(super) fn copy(
    (image, node): (&WantedImage<'_>, &NodeName),
    (holder, like): (&NodeName, &PulledImage),
    all: &[WantedImage<'_>],
) -> Command {
    let path = copy_file(like, node);
    let writer = Command::changes(Program::Script(SAVE), [&like.id, &path]).within(LONGEST).into();
    let own = [image.name.clone(), like.id.clone(), path.clone()];
    let command = Command::changes(Program::Script(LOAD), own.into_iter().chain(others(image, all))).within(LONGEST);
    Command { stdin: Stdin::LargeFile { node: holder.clone(), path, writer }, ..command }
}
