//! The resource `systemd`: a systemd service.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::files::ProgramFiles;
use super::health_check::HealthCheck;
use super::known_databases::is_well_known;
use super::resource_type::{
    FileAccess, FromWord, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts, secrets_in,
};
use crate::model::{Agent, AgentName, Findings, InvalidValue, PackageName, ResourceId, ServiceName, SpecPath};

/// The systemd units of the cluster itself. They run on every node, so a service must not list them.
const CLUSTER_UNITS: &[&str] = &["corosync", "pacemaker", "glusterd", "corosync-qdevice"];

/// The default timeouts of a unit. A stop may take longer than the 90 s after which systemd kills a unit that does
/// not stop (`DefaultTimeoutStopSec`, systemd-system.conf(5)), so that Pacemaker does not fence the node first.
pub(super) const UNIT_OPERATIONS: Operations = Operations::seconds(120, 120, 60, 10);
pub(super) const UNIT_MIN_STOP: (Duration, &str) =
    (Duration::from_secs(90), "systemd waits 90 s before it kills a unit");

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
    /// The name of the systemd unit: `nginx`. A socket, mount, timer or path needs its suffix, as in `backup.timer`.
    /// Pacemaker manages no other types, such as targets. It does not stop a service that one of these units has started,
    /// so give that service a `PartOf=` with the unit.
    pub unit: AgentName,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the unit:
    /// `service01-nginx`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// The packages with the unit: `[nginx]`. bricklayer installs them on every node that may run the service.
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
    /// How long operations on the unit may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

/// Pacemaker adds `.service` unless the name ends with one of these types (`systemd_unit_extension`).
fn has_type(name: &str) -> bool {
    matches!(name.rsplit_once('.'), Some((_, "mount" | "path" | "service" | "socket" | "timer")))
}

impl Systemd {
    /// The name for Pacemaker. With `.service`, 2.1.5 and 3.0.0 write their drop-in to a folder that systemd ignores.
    pub(crate) fn short_name(&self) -> &str {
        let unit = self.unit.as_str();
        unit.strip_suffix(".service").filter(|name| !has_type(name)).unwrap_or(unit)
    }

    /// The unit that Pacemaker starts (`systemd_service_name`).
    pub(crate) fn full_name(&self) -> String {
        let name = self.short_name();
        match name.rsplit_once('.').filter(|_| has_type(name)) {
            Some((template, kind)) if template.ends_with('@') => format!("{template}pacemaker.{kind}"),
            Some(_) => name.to_owned(),
            None => format!("{name}.service"),
        }
    }

    /// Why Pacemaker cannot manage the unit, and a hint.
    pub(crate) fn obstacle(&self) -> Option<(String, String)> {
        let unit = self.unit.as_str();
        if self.short_name() == "sbd" {
            return Some((
                "`sbd` starts only with Corosync".to_owned(),
                "use the section `watchdog` instead".to_owned(),
            ));
        }
        let (_, kind) = unit.rsplit_once('.')?;
        ["automount", "device", "scope", "slice", "swap", "target"].contains(&kind).then(|| {
            let because = format!("Pacemaker manages no {kind} units, and would look for `{unit}.service`");
            (
                because,
                format!(
                    "list services, sockets, mounts, timers or paths; if that service exists, write `{unit}.service`"
                ),
            )
        })
    }
}

impl FromWord for Systemd {
    type Word = AgentName;
    const EXPECTED: &'static str = "the name of a unit, or a map with `unit`";
    fn from_word(word: &str) -> Result<Self, InvalidValue> {
        let unit = AgentName::new(word)?;
        Ok(Self {
            unit,
            id: None,
            packages: Vec::new(),
            files: BTreeMap::new(),
            check: None,
            database: None,
            timeouts: Timeouts::default(),
        })
    }
}

impl ResourceType for Systemd {
    fn label(&self) -> &str {
        self.short_name()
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

    fn unit(&self, _: &ServiceName) -> Option<String> {
        Some(self.full_name())
    }

    fn default_operations(&self) -> Operations {
        UNIT_OPERATIONS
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

    fn min_stop(&self) -> Option<(Duration, &'static str)> {
        Some(UNIT_MIN_STOP)
    }

    fn check(&self, path: &SpecPath, findings: &mut Findings) {
        let unit = self.short_name();
        let path = path.at("unit");
        if let Some((message, hint)) = self.obstacle() {
            if unit == "sbd" {
                findings.error_if_new(path, "unit-of-the-cluster", message, hint);
            } else {
                findings.error_if_new(path, "unit-suffix", message, hint);
            }
        } else if CLUSTER_UNITS.contains(&unit) {
            let message = format!("`{unit}` belongs to the cluster itself and runs on every node");
            findings.error(path, "unit-of-the-cluster", message, "remove it from the service");
        } else if unit.ends_with('@') {
            let message = format!("`{unit}` is a template, which needs the name of an instance");
            findings.error(path, "bad-unit", message, format!("write `{unit}NAME`"));
        } else if !self.full_name().starts_with(unit) {
            let message = format!("`{unit}` is a template, so Pacemaker starts `{}`", self.full_name());
            findings.warn(path, "bad-unit", message, "write the name of an instance after `@`");
        }
    }

    fn agent(&self, _: StorageSections<'_>, _: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        (Agent::Systemd(self.short_name().to_owned()), BTreeMap::new())
    }

    fn manual_start(&self, _: StorageSections<'_>, _: &ServiceName) -> Option<String> {
        Some(format!("systemctl start {}", self.full_name().replace('\\', r"\\")))
    }
}
