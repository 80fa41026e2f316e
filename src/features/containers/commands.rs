//! Finds and pulls the image of a container on a node. `README.md` describes the scripts.

use std::time::Duration;

use sha2::{Digest, Sha256};

use crate::desired::resources::Container;
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::succeeded;

const QUERY: Script = script!("query-container-image", "query-container-image.sh");
const PULL: Script = script!("pull-container-image", "pull-container-image.sh");

#[derive(Clone, Debug)]
pub(super) struct PulledImage {
    pub(super) id: String,
    /// Identifies it in its registry.
    pub(super) digest: String,
    /// The directories in which its program keeps data.
    pub(super) volumes: Vec<String>,
}

/// The name on the nodes. No `podman pull` changes what it refers to.
pub(super) fn local_name(container: &Container) -> String {
    let tag = u64::from_be_bytes(Sha256::digest(&container.image).as_chunks().0[0]);
    format!("localhost/bricklayer/{}:{tag:016x}", container.name)
}

pub(super) fn query(container: &Container) -> Query<Option<PulledImage>> {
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
    Query { command: Command::reads(Program::Script(QUERY), [local_name(container)]), read }
}

/// Pulls the image that another node has, or else the one that the spec names now.
pub(super) fn pull(container: &Container, like: Option<&PulledImage>) -> Command {
    let (source, id) = match like {
        Some(image) => (format!("{}@{}", container.repository(), image.digest), image.id.clone()),
        None => (container.image.clone(), "-".to_owned()),
    };
    let command = Command::changes(Program::Script(PULL), [local_name(container), source, id]);
    let command = command.within(Duration::from_secs(3600));
    match &container.login {
        Some(login) => command.with_secret(login.clone()),
        None => command.with_input("{}".to_owned()),
    }
}
