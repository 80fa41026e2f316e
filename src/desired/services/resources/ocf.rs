//! The resource `ocf`: an OCF resource agent that has no resource type of its own in the spec.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::resource_type::{FileAccess, Operations, ResourceType, StorageSections, Timeouts};
#[cfg(test)]
use crate::desired::free_form_options_schema;
use crate::desired::rules::agent_option_syntax;
use crate::desired::values_to_yaml::{self, OutputMap};
use crate::model::{Agent, AgentName, Findings, PackageName, ResourceId, SecretRef, ServiceName, SpecPath};
use crate::tools::helpers::{self, Helper};
use crate::tools::rgmanager_mappings::counterpart_of_agent;
use crate::tools::secret_files::CIB_SECRET;
use crate::tools::xml::Element;

/// An OCF resource agent. Use it for programs without a resource type of their own.
///
/// ```yaml
/// resources:
///   - ocf: {agent: heartbeat:apache, parameters: {configfile: /etc/apache2/apache2.conf}}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Ocf {
    /// The provider and the name of the agent: `heartbeat:apache`. `crm_resource --list-agents ocf:heartbeat` lists the
    /// installed agents.
    pub agent: AgentName,
    /// The parameters of the agent. `crm_resource --show-metadata ocf:heartbeat:apache` describes those of
    /// `heartbeat:apache`.
    #[serde(default)]
    #[cfg_attr(test, schemars(schema_with = "free_form_options_schema::schema"))]
    pub parameters: BTreeMap<String, String>,
    /// Parameters with secret values, each as a reference: `{test_passwd: {file: ./probe.password}}`. bricklayer stores
    /// the values on the nodes, in files that only root can read. A changed value applies to the agent's next operation.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub secrets: BTreeMap<String, SecretRef>,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the agent:
    /// `service01-apache`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// The packages with the program: `[nginx]`. bricklayer installs them on every node that may run the service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub packages: Vec<PackageName>,
    /// How long operations on the resource may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

impl Ocf {
    /// The parameters in the CIB, in which each secret refers to its file.
    pub(crate) fn all_parameters(&self) -> BTreeMap<String, String> {
        let secrets = self.secrets.keys().map(|name| (name.clone(), CIB_SECRET.to_owned()));
        self.parameters.clone().into_iter().chain(secrets).collect()
    }
}

impl ResourceType for Ocf {
    fn label(&self) -> &str {
        self.agent.as_str().rsplit(':').next().unwrap_or_default()
    }

    fn packages(&self) -> &[PackageName] {
        &self.packages
    }

    fn helpers(&self) -> &'static [Helper] {
        let is_for_cloud =
            ["aliyun-", "aws", "azure-events", "gcp-"].iter().any(|cloud| self.label().starts_with(cloud));
        if is_for_cloud { &[helpers::CLOUD_AGENTS] } else { &[] }
    }

    /// Generic default timeouts, because the OCF agent can be any program.
    fn default_operations(&self) -> Operations {
        Operations::seconds(120, 120, 60, 10)
    }

    fn file_access(&self) -> FileAccess {
        FileAccess::Possible
    }

    fn check(&self, path: &SpecPath, findings: &mut Findings) {
        let agent = self.agent.as_str();
        let is_word =
            |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_alphanumeric() || b"_.-".contains(&b));
        if !agent.split_once(':').is_some_and(|(provider, name)| is_word(provider) && is_word(name)) {
            let name = agent.rsplit(':').next().unwrap_or(agent);
            let hint = format!("write the provider and the name of the agent: `heartbeat:{name}`");
            findings.error(path.at("agent"), "bad-agent", format!("`{agent}` is not a valid resource agent"), hint);
        }
        for (name, value) in &self.parameters {
            let path = path.at("parameters").at(name);
            if agent_option_syntax::check(name, value, &path, findings) {
                agent_option_syntax::reject_secret(name, value, &path, findings);
            }
        }
        for name in self.secrets.keys() {
            let path = path.at("secrets").at(name);
            if agent_option_syntax::check_name(name, &path, findings) && self.parameters.contains_key(name) {
                findings.error(
                    path,
                    "secret-twice",
                    format!("`{name}` is also in `parameters`"),
                    "keep it only in `secrets`",
                );
            }
        }
    }

    fn to_yaml(&self) -> OutputMap {
        OutputMap::default()
            .with("agent", self.agent.as_str())
            .with_any("parameters", values_to_yaml::options(&self.parameters))
            .with_any("secrets", values_to_yaml::objects(&self.secrets, values_to_yaml::secret))
    }

    fn agent(&self, _: StorageSections<'_>, _: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        let (provider, name) = self.agent.as_str().split_once(':').unwrap_or(("heartbeat", self.agent.as_str()));
        (Agent::Ocf(provider.to_owned(), name.to_owned()), self.all_parameters())
    }

    fn manual_start(&self, _: StorageSections<'_>, _: &ServiceName) -> Option<String> {
        None
    }

    fn rgmanager_element(&self, _: StorageSections<'_>, id: &str, warnings: &mut Vec<String>) -> Option<Element> {
        let counterpart = self.agent.as_str().strip_prefix("heartbeat:").and_then(counterpart_of_agent);
        let mut required = counterpart.into_iter().flat_map(|counterpart| counterpart.required);
        if let Some(name) = required.find(|name| !self.parameters.contains_key(**name)) {
            warnings.push(format!("rgmanager requires the parameter `{name}`, so the resource is missing"));
            return None;
        }
        let mut parameters = self.parameters.clone();
        let element = rgmanager_element(self.agent.as_str(), id, &mut parameters);
        if element.is_some() {
            let missing = parameters
                .keys()
                .chain(self.secrets.keys())
                .map(|name| format!("`{name}` has no equivalent in rgmanager"));
            warnings.extend(missing);
        } else {
            warnings.push(format!("rgmanager has no agent for `{}`, so the resource is missing", self.agent));
        }
        element
    }
}

/// The `cluster.conf` element for an OCF `agent`. Leaves only the `parameters` that rgmanager cannot express.
fn rgmanager_element(agent: &str, id: &str, parameters: &mut BTreeMap<String, String>) -> Option<Element> {
    let agent = agent.strip_prefix("heartbeat:")?;
    if agent == "Filesystem" {
        return filesystem_element(id, parameters);
    }
    let counterpart = counterpart_of_agent(agent)?;
    remove_derived(agent, parameters);
    let mut element = Element::new(counterpart.element);
    // The agents for SAP identify a resource by its instance, and reject a name.
    if !agent.starts_with("SAP") {
        element = element.with("name", id);
    }
    for (attribute, parameter) in counterpart.parameters {
        if let Some(value) = parameters.remove(*parameter) {
            element = element.with(attribute, value);
        }
    }
    Some(element)
}

/// Removes the parameters for which rgmanager has no attribute, if it uses the same value anyway.
fn remove_derived(agent: &str, parameters: &mut BTreeMap<String, String>) {
    parameters.retain(|name, value| name != "vg_access_mode" || value != "tagging");
    if let Some(data) = parameters.get("pgdata").filter(|_| agent == "pgsql").cloned() {
        let config = parameters.entry("config".to_owned()).or_insert_with(|| format!("{data}/postgresql.conf"));
        if config.rsplit_once('/').is_some_and(|(folder, _)| folder == data) {
            parameters.remove("pgdata");
        }
    }
}

fn filesystem_element(id: &str, parameters: &mut BTreeMap<String, String>) -> Option<Element> {
    let (device, directory) = (parameters.remove("device")?, parameters.remove("directory")?);
    let kind = parameters.remove("fstype");
    let element = match kind.as_deref() {
        Some("nfs" | "nfs4" | "glusterfs") => {
            let (host, export) = device.split_once(':')?;
            Element::new("netfs").with("host", host).with("export", export)
        }
        Some("cifs") => {
            let (host, export) = device.strip_prefix("//")?.split_once('/')?;
            Element::new("netfs").with("host", host).with("export", export)
        }
        _ => {
            let by_label = device.strip_prefix("-L ").map(|label| format!("LABEL={label}"));
            let by_uuid = device.strip_prefix("-U ").map(|uuid| format!("UUID={uuid}"));
            let is_shared = matches!(kind.as_deref(), Some("gfs" | "gfs2"));
            Element::new(if is_shared { "clusterfs" } else { "fs" })
                .with("device", by_label.or(by_uuid).unwrap_or(device.clone()))
        }
    };
    let mut element = element.with("name", id).with("mountpoint", directory).with("force_unmount", "1");
    if let Some(kind) = kind {
        element = element.with("fstype", kind);
    }
    if let Some(options) = parameters.remove("options") {
        element = element.with("options", options);
    }
    if element.name == "fs" && parameters.get("run_fsck").is_some_and(|mode| mode == "force") {
        parameters.remove("run_fsck");
        element = element.with("force_fsck", "1");
    }
    Some(element)
}
