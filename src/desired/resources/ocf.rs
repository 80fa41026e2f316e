//! The resource `ocf`: an OCF resource agent that has no resource type of its own in the spec.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::files::ProgramFiles;
use super::health_check::HealthCheck;
use super::known_databases::is_well_known;
use super::resource_type::{
    FileAccess, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts, secrets_in,
};
use crate::desired::format::options_schema;
use crate::desired::rules::agent_options;
use crate::model::{
    Agent, AgentName, Findings, PackageName, ResourceId, SecretForm, SecretRef, ServiceName, SpecPath, single_quoted,
};
use crate::tools::node::helpers::{self, Helper};
use crate::tools::secrets::CIB_SECRET;

/// An OCF resource agent. Use it for programs without a resource type of their own.
///
/// ```yaml
/// resources:
///   - ocf: {agent: heartbeat:apache, parameters: {configfile: /etc/apache2/apache2.conf}}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Ocf {
    /// The provider and the name of the agent: `heartbeat:apache`. `crm_resource --list-agents ocf:heartbeat` lists the
    /// installed agents.
    pub agent: AgentName,
    /// The parameters of the agent. `crm_resource --show-metadata ocf:heartbeat:apache` describes those of
    /// `heartbeat:apache`. `plan` warns about an unknown parameter, and refuses a new resource without a required one.
    #[serde(default)]
    #[schemars(schema_with = "options_schema::schema")]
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
    /// How long operations on the resource may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

impl Ocf {
    /// Whether the resource mounts a file system.
    pub(crate) fn is_filesystem(&self) -> bool {
        self.agent.as_str() == "heartbeat:Filesystem"
    }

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

    fn files(&self) -> &ProgramFiles {
        &self.files
    }

    fn health_check(&self, _: &ServiceName) -> Option<HealthCheck> {
        self.check.clone()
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

    fn is_database(&self) -> bool {
        self.database.unwrap_or_else(|| is_well_known(self.label()))
    }

    fn secrets(&self, path: &SpecPath) -> Vec<LocatedSecret<'_>> {
        let locate = |(name, reference)| LocatedSecret {
            path: path.at("secrets").at(name),
            reference,
            form: SecretForm::Text,
            is_by_value: true,
        };
        self.secrets.iter().map(locate).chain(secrets_in(&self.files, path)).collect()
    }

    fn forget_secrets(&mut self) {
        (self.parameters, self.secrets) = (self.all_parameters(), BTreeMap::new());
        self.files.clear();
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
            if agent_options::check(name, value, &path, findings) {
                agent_options::reject_secret(name, value, &path, findings);
            }
        }
        for name in self.secrets.keys() {
            let path = path.at("secrets").at(name);
            if agent_options::check_name(name, &path, findings) && self.parameters.contains_key(name) {
                findings.error(
                    path,
                    "secret-twice",
                    format!("`{name}` is also in `parameters`"),
                    "keep it only in `secrets`",
                );
            }
        }
    }

    fn agent(&self, _: StorageSections<'_>, _: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        let (provider, name) = self.agent.as_str().split_once(':').unwrap_or(("heartbeat", self.agent.as_str()));
        (Agent::Ocf(provider.to_owned(), name.to_owned()), self.all_parameters())
    }

    fn manual_start(&self, _: StorageSections<'_>, service: &ServiceName) -> Option<String> {
        let id = self.id.as_ref().map_or_else(|| format!("{service}-{}", self.label()), ToString::to_string);
        let mut words = vec![format!("env OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE={id}")];
        words.extend(self.parameters.iter().map(|(name, value)| format!("OCF_RESKEY_{name}={}", single_quoted(value))));
        words.extend(self.secrets.keys().map(|name| format!("OCF_RESKEY_{name}=SECRET")));
        Some(format!("{} /usr/lib/ocf/resource.d/{} start", words.join(" "), self.agent.as_str().replace(':', "/")))
    }
}
