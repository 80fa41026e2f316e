//! The resource `samba`: shares for Windows, macOS and Linux.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::health_check::HealthCheck;
use super::resource_type::{
    FileAccess, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts, package_names,
};
use super::systemd::{UNIT_MIN_STOP, UNIT_OPERATIONS};
use crate::desired::format::options_schema;
use crate::model::{AbsPath, AccountName, Agent, PackageName, ResourceId, SecretRef, ServiceName, ShareName, SpecPath};

pub(crate) const UNIT: &str = "bricklayer-samba";

/// A Samba server with its shares in an image. It has the same identity on every node, and admits no guests.
///
/// ```yaml
/// resources:
///   - mount: gldata00
///   - samba:
///       users: {ann: {password: {file: ./ann.password}}}
///       shares: {office: {path: /gldata00/office, write: [ann]}}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Samba {
    /// The users who can log in, by name. Each needs an entry in `accounts`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub users: BTreeMap<AccountName, SambaUser>,
    /// The shares, by name. A change interrupts no client.
    pub shares: BTreeMap<ShareName, SambaShare>,
    /// The group of new files, which all users have while they use a share: `team`. The default is `users`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<AccountName>,
    /// Further lines for the section `[global]` of `smb.conf`: `{workgroup: OFFICE}`. A change restarts the server.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "options_schema::schema")]
    pub settings: BTreeMap<String, String>,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the type:
    /// `service01-samba`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// How long operations on the resource may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

/// A user of Samba.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SambaUser {
    /// A reference to the password: `{file: ./ann.password}`. Users cannot change it themselves.
    pub password: SecretRef,
}

/// A directory that Samba shares.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SambaShare {
    /// A directory in the image of a mount: `/srv/files/office`. It is created if it is missing.
    pub path: AbsPath,
    /// The users who can read and write: `[ann]`. A group from `accounts` stands for its members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub write: Vec<AccountName>,
    /// The users and groups who can only read: `[bob]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub read: Vec<AccountName>,
    /// Further lines for the section of the share: `{comment: Letters and invoices}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "options_schema::schema")]
    pub settings: BTreeMap<String, String>,
}

impl ResourceType for Samba {
    fn label(&self) -> &'static str {
        "samba"
    }

    fn conflicting_units(&self) -> &'static [&'static str] {
        &["smbd.service"]
    }

    fn port(&self) -> Option<u16> {
        Some(445)
    }

    fn health_check(&self, _: &ServiceName) -> Option<HealthCheck> {
        Some(HealthCheck { tcp: self.port(), ..HealthCheck::default() })
    }

    fn shared_directories(&self, path: &SpecPath) -> Vec<(SpecPath, &AbsPath)> {
        self.shares.iter().map(|(name, share)| (path.at("shares").at(name).at("path"), &share.path)).collect()
    }

    fn secrets(&self, path: &SpecPath) -> Vec<LocatedSecret<'_>> {
        let at = path.at("users");
        self.users
            .iter()
            .map(|(name, user)| LocatedSecret::password(at.at(name).at("password"), &user.password))
            .collect()
    }

    fn forget_secrets(&mut self) {
        self.users.clear();
    }

    fn packages(&self) -> &[PackageName] {
        static ALL: LazyLock<Vec<PackageName>> = LazyLock::new(|| package_names(&["samba"]));
        &ALL
    }

    fn unit(&self, _: &ServiceName) -> Option<String> {
        Some(format!("{UNIT}.service"))
    }

    fn default_operations(&self) -> Operations {
        UNIT_OPERATIONS
    }

    fn file_access(&self) -> FileAccess {
        FileAccess::Possible
    }

    fn min_stop(&self) -> Option<(Duration, &'static str)> {
        Some(UNIT_MIN_STOP)
    }

    fn agent(&self, _: StorageSections<'_>, _: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        (Agent::Systemd(UNIT.to_owned()), BTreeMap::new())
    }

    fn manual_start(&self, _: StorageSections<'_>, _: &ServiceName) -> Option<String> {
        Some(format!("systemctl start {UNIT}"))
    }
}
