//! The files that a type of resource derives from its keys. They are handled like those in the key `files`.

use super::Spec;
use super::resources::files::ProgramFiles;
use super::rules::services::ServiceResource;
use crate::model::Roles;

pub(crate) trait GeneratedFiles: Sync {
    /// The unit, the configuration and the secrets of a resource of its type.
    fn files(&self, spec: &Spec, entry: &ServiceResource<'_>) -> ProgramFiles;
}

pub(crate) struct FileGenerators(pub(crate) &'static [&'static dyn GeneratedFiles]);

impl ServiceResource<'_> {
    /// The files that the spec lists, and those that follow from its other keys. An omitted service has lost its
    /// secrets, so its files stay as they are.
    pub(crate) fn files(&self, spec: &Spec) -> ProgramFiles {
        let features = FileGenerators::FILLED.0.iter().filter(|_| !self.service.is_omitted);
        features.flat_map(|it| it.files(spec, self)).chain(self.resource.settings().files().clone()).collect()
    }
}

/// The files of a server that a node has only once.
pub(crate) struct SingleServer {
    pub(crate) is_resource: fn(&super::Resource) -> bool,
    /// A file, and the text in it that shows the service to be its owner.
    pub(crate) owner: (String, String),
    /// The unit is first, and the folder of that file is last.
    pub(crate) paths: Vec<String>,
}
