//! The section `failoverDomains` of a spec.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::NodeName;

/// A failover domain: the nodes on which a service may run, and which of them it prefers. The keys have the same
/// meaning as in rgmanager.
///
/// ```yaml
/// failoverDomains:
///   dom01: {restricted: true, nodes: {node01: 1, node02: 2}}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct FailoverDomain {
    /// Whether a service prefers nodes with a better priority. If `false`, priorities are ignored. The default is
    /// `false`.
    #[serde(default)]
    pub ordered: bool,
    /// Whether a service may run only on the nodes of the domain. If `false`, it may run on any other node while no
    /// node of the domain is available. The default is `false`.
    #[serde(default)]
    pub restricted: bool,
    /// Whether a running service moves back when a node with a better priority is available again. This interrupts the
    /// service for a moment. Requires `ordered: true`. The default is `false`.
    #[serde(default)]
    pub failback: bool,
    /// The nodes of the domain with their priorities, from 1 (best) to 100.
    pub nodes: BTreeMap<NodeName, u32>,
}
