//! The resource `directory`: a directory on a volume, with its owner and mode.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::permissions::{FileMode, FileOwner, ownership};
use super::resource_type::{FileAccess, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts};
use crate::desired::{Mount, MountState};
use crate::model::{AbsPath, Agent, MountName, ResourceId, ServiceName, SpecPath};

/// A directory on a volume. Each start of the service creates it if it is missing, and sets its owner and mode. The files
/// in it stay as they are. List it after its mount, and before the program that needs it.
///
/// ```yaml
/// resources:
///   - mount: gldata00
///   - directory: {path: /gldata00/uploads, owner: www-data, mode: "0750"}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DirectoryResource {
    /// The path of a mount, or one below it: `/srv/www/uploads`. Missing parents are created for root.
    pub path: AbsPath,
    /// The user that owns the directory, by name or by id: `1000`. The default is `root`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<FileOwner>,
    /// The group of the directory: `www-data`. The default is the primary group of its owner, or the same id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<FileOwner>,
    /// The permissions. The default is `0755`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<FileMode>,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the resource
    /// type: `service01-directory`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// How long operations on the directory may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

impl DirectoryResource {
    /// The innermost mount that has the directory.
    pub(crate) fn mount<'a>(&self, all: &'a BTreeMap<MountName, Mount>) -> Option<(&'a MountName, &'a Mount)> {
        let around = all.iter().filter(|(_, it)| it.state == MountState::Mounted && it.path.contains(&self.path));
        around.max_by_key(|(_, mount)| &mount.path)
    }

    fn ownership(&self) -> String {
        ownership(self.owner.as_ref(), self.group.as_ref())
    }

    fn mode(&self) -> FileMode {
        self.mode.unwrap_or(FileMode(0o755))
    }
}

impl ResourceType for DirectoryResource {
    fn label(&self) -> &'static str {
        "directory"
    }

    fn default_operations(&self) -> Operations {
        Operations::seconds(60, 60, 60, 60)
    }

    fn secrets(&self, _: &SpecPath) -> Vec<LocatedSecret<'_>> {
        Vec::new()
    }

    fn forget_secrets(&mut self) {}

    fn file_access(&self) -> FileAccess {
        FileAccess::Always
    }

    fn agent(&self, storage: StorageSections<'_>, _: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        let mount = self.mount(storage.mounts).map_or(&self.path, |(_, mount)| &mount.path);
        let parameters = [
            ("directory", self.path.to_string()),
            ("mount", mount.to_string()),
            ("owner", self.ownership()),
            ("mode", self.mode().to_string()),
        ];
        let agent = Agent::Ocf("bricklayer".to_owned(), "directory".to_owned());
        (agent, parameters.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
    }

    fn manual_start(&self, _: StorageSections<'_>, _: &ServiceName) -> Option<String> {
        let path = &self.path;
        Some(format!("mkdir -p -m {} {path} && chown -h {} {path}", self.mode(), self.ownership()))
    }
}
