//! The resource `lsb`: an init script.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::files::ProgramFiles;
use super::health_check::HealthCheck;
use super::known_databases::is_well_known;
use super::resource_type::{
    FileAccess, FromWord, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts, secrets_in,
};
use crate::model::{Agent, AgentName, InvalidValue, PackageName, ResourceId, ServiceName, SpecPath};

/// An init script: `lsb: glmount`. To set timeouts, write a map instead of the name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Lsb {
    /// The name of the script in `/etc/init.d`: `glmount`.
    pub script: AgentName,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the script:
    /// `service01-glmount`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// The packages with the script: `[nginx]`. bricklayer installs them on every node that may run the service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub packages: Vec<PackageName>,
    /// The configuration files and secrets of the program, by path: `{/etc/app.conf: {content: "port = 80"}}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: ProgramFiles,
    /// A check that the program answers: `{tcp: 80}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<HealthCheck>,
    /// Whether the program is a database. A database needs a replicated volume, which gets safe options, and it stops
    /// while bricks are added or files move. By default, bricklayer recognises the well-known databases by their names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<bool>,
    /// How long operations on the script may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

impl FromWord for Lsb {
    type Word = AgentName;
    const EXPECTED: &'static str = "the name of an init script, or a map with `script`";
    fn from_word(word: &str) -> Result<Self, InvalidValue> {
        let script = AgentName::new(word)?;
        Ok(Self {
            script,
            id: None,
            packages: Vec::new(),
            files: BTreeMap::new(),
            check: None,
            database: None,
            timeouts: Timeouts::default(),
        })
    }
}

impl ResourceType for Lsb {
    fn label(&self) -> &str {
        self.script.as_str()
    }

    fn packages(&self) -> &[PackageName] {
        &self.packages
    }

    fn files(&self) -> &ProgramFiles {
        &self.files
    }

    fn health_check(&self, _: &ServiceName) -> Option<HealthCheck> {
        self.check.clone()
    }

    /// Long default timeouts, because rgmanager had no timeout for init scripts. It also checked them every 30 s.
    fn default_operations(&self) -> Operations {
        Operations::seconds(300, 300, 60, 30)
    }

    fn is_database(&self) -> bool {
        self.database.unwrap_or_else(|| is_well_known(self.label()))
    }

    fn secrets(&self, path: &SpecPath) -> Vec<LocatedSecret<'_>> {
        secrets_in(&self.files, path)
    }

    fn forget_secrets(&mut self) {
        self.files.clear();
    }

    fn file_access(&self) -> FileAccess {
        FileAccess::Possible
    }

    fn agent(&self, _: StorageSections<'_>, _: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        (Agent::Lsb(self.script.to_string()), BTreeMap::new())
    }

    fn manual_start(&self, _: StorageSections<'_>, _: &ServiceName) -> Option<String> {
        Some(format!("/etc/init.d/{} start", self.script))
    }
}
