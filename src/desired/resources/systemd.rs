//! The resource `systemd`: a systemd service.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::resource_type::{FileAccess, FromWord, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts};
use crate::model::{Agent, AgentName, Findings, InvalidValue, PackageName, ResourceId, ServiceName, SpecPath};

/// The systemd units of the cluster itself. They run on every node, so a service must not list them.
const CLUSTER_UNITS: &[&str] = &["corosync", "pacemaker", "glusterd", "corosync-qdevice"];

/// A systemd service: `systemd: nginx`. To have bricklayer install it, or to set timeouts, write a map instead of the
/// name:
///
/// ```yaml
/// resources:
///   - systemd: {unit: nginx, packages: [nginx]}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Systemd {
    /// The name of the systemd unit without `.service`: `nginx`. Other types keep their suffix: `backup.timer`.
    pub unit: AgentName,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the unit:
    /// `service01-nginx`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// The packages with the unit: `[nginx]`. bricklayer installs them on every node that may run the service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub packages: Vec<PackageName>,
    /// `true` if the program is a database. bricklayer then stops the service while bricks are added or files move, and
    /// checks its heal gate, its volumes and their backups. `false` ends the warning about a well-known database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<bool>,
    /// How long operations on the unit may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

impl Systemd {
    /// The full name of the unit. Pacemaker adds `.service` unless the name ends with one of these types
    /// (`systemd_unit_extension`).
    pub(crate) fn full_name(&self) -> String {
        let has_type = [".mount", ".path", ".socket", ".timer"].iter().any(|kind| self.unit.as_str().ends_with(kind));
        format!("{}{}", self.unit, if has_type { "" } else { ".service" })
    }
}

impl FromWord for Systemd {
    type Word = AgentName;
    const EXPECTED: &'static str = "the name of a unit, or a map with `unit`";
    fn from_word(word: &str) -> Result<Self, InvalidValue> {
        let unit = AgentName::new(word)?;
        Ok(Self { unit, id: None, packages: Vec::new(), database: None, timeouts: Timeouts::default() })
    }
}

impl ResourceType for Systemd {
    fn label(&self) -> &str {
        self.unit.as_str()
    }

    fn packages(&self) -> &[PackageName] {
        &self.packages
    }

    /// The default timeouts of a unit. A stop may take longer than the 90 s after which systemd kills a unit that does
    /// not stop (`DefaultTimeoutStopSec`, systemd-system.conf(5)), so that Pacemaker does not fence the node first.
    fn default_operations(&self) -> Operations {
        Operations::seconds(120, 120, 60, 10)
    }

    fn is_database(&self) -> bool {
        self.database == Some(true)
    }

    fn secrets(&self, _: &SpecPath) -> Vec<LocatedSecret<'_>> {
        Vec::new()
    }

    fn forget_secrets(&mut self) {}

    fn file_access(&self) -> FileAccess {
        FileAccess::Possible
    }

    fn min_stop(&self) -> Option<(Duration, &'static str)> {
        Some((Duration::from_secs(90), "systemd waits 90 s before it kills a unit"))
    }

    fn check(&self, path: &SpecPath, findings: &mut Findings) {
        let unit = self.unit.as_str();
        let path = path.at("unit");
        if let Some(name) = unit.strip_suffix(".service") {
            let message = format!("`{unit}` must be written without `.service`");
            findings.error(path, "unit-suffix", message, format!("write `{name}`"));
        } else if CLUSTER_UNITS.contains(&unit) {
            let message = format!("`{unit}` belongs to the cluster itself and runs on every node");
            findings.error(path, "unit-of-the-cluster", message, "remove it from the service");
        } else if unit.ends_with('@') {
            let message = format!("`{unit}` is a template, which needs the name of an instance");
            findings.error(path, "bad-unit", message, format!("write `{unit}NAME`"));
        }
    }

    fn agent(&self, _: StorageSections<'_>, _: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        (Agent::Systemd(self.unit.to_string()), BTreeMap::new())
    }

    fn manual_start(&self, _: StorageSections<'_>, _: &ServiceName) -> Option<String> {
        Some(format!("systemctl start {}", self.unit.as_str().replace('\\', r"\\")))
    }
}
