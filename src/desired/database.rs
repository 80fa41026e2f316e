//! The databases that bricklayer sets up itself, whatever their program.
//!
//! Each user of databases has a trait with what it needs. `features::DatabaseRole` requires all of these traits.

use super::{Mount, Profile, Resource, ServiceState, Spec, conditions};
use crate::model::{AbsPath, Condition, NodeName, ServiceName};
use crate::tools::node::NodeFacts;

/// The files of a database, as far as they follow from the spec.
pub(crate) trait DatabaseFiles {
    fn data_dir(&self) -> &AbsPath;

    /// The options that a plain volume gets for them.
    fn profile(&self) -> Profile {
        Profile::DbWorkload
    }

    /// The user that owns them.
    fn user(&self) -> &'static str;

    /// The home directory and the shell that its package gives that user.
    fn login(&self, node: &NodeFacts) -> (&'static str, &'static str);

    /// The file on each node with the settings of the server.
    fn settings_file(&self, service: &ServiceName) -> String;

    /// The files without which a node cannot start the server.
    fn files(&self, service: &ServiceName) -> Vec<String>;

    /// The patterns of the small files that bricklayer reads from the bricks, if the data directory is `below` a mount.
    fn outline(&self, below: &str) -> Vec<String>;

    /// The packages whose versions it reads.
    fn package_candidates(&self) -> Vec<&'static str>;

    /// The package with the server that the spec asks for. `None` if its version is not known.
    fn package(&self, node: &NodeFacts) -> Option<&'static str>;

    /// The command that shows how recent the replica in `data_dir` is, for the runbook.
    fn age_command(&self, data_dir: &str) -> String;
}

/// A trait for databases, as its object type. `src/features/mod.rs` implements this for each of them.
pub(crate) trait DatabasePart: 'static {
    fn of(resource: &Resource) -> Option<&Self>;
}

impl Resource {
    pub(crate) fn as_database<Part: DatabasePart + ?Sized>(&self) -> Option<&Part> {
        Part::of(self)
    }
}

impl Spec {
    /// The database of a service that is not to be removed. A service has at most one.
    pub(crate) fn database<Part: DatabasePart + ?Sized>(&self, name: &ServiceName) -> Option<&Part> {
        let service = self.services.get(name).filter(|service| service.state != Some(ServiceState::Absent))?;
        service.resources.iter().find_map(Part::of)
    }

    pub(crate) fn databases<Part: DatabasePart + ?Sized>(&self) -> impl Iterator<Item = (&ServiceName, &Part)> {
        self.services.keys().filter_map(|name| Some((name, self.database(name)?)))
    }

    /// The databases that `node` may run.
    pub(crate) fn databases_on<Part: DatabasePart + ?Sized>(
        &self,
        node: &NodeName,
    ) -> impl Iterator<Item = (&ServiceName, &Part)> {
        self.databases().filter(move |(name, _)| self.eligible_nodes(&self.services[*name]).contains(&node))
    }

    /// The mount that holds a data directory, and the rest of the path below it.
    pub(crate) fn data_mount<'a>(&self, data_dir: &'a AbsPath) -> Option<(&Mount, &'a str)> {
        let below = |mount: &Mount| data_dir.as_str().strip_prefix(mount.path.as_str())?.strip_prefix('/');
        self.mounts.values().find_map(|mount| Some((mount, below(mount)?)))
    }
}

/// The conditions that all databases on `node` have their new settings.
pub(crate) fn settings_written(spec: &Spec, node: &NodeName) -> Vec<Condition> {
    let files = spec.databases_on::<dyn DatabaseFiles>(node).map(|(service, it)| it.settings_file(service));
    files.map(|file| conditions::file_written(&file, node)).collect()
}
