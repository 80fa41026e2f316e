//! What a benchmark needs from a database.

use crate::desired::database::DatabaseFiles;
use crate::model::{LoadTool, NodeName, Script, ServiceName};
use crate::observed::PlanContext;

pub(crate) trait DatabaseBench: DatabaseFiles {
    /// `None` if the programs of `node` are not known.
    fn server(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<BenchServer>;

    /// Advice on its settings. `status` prints it too.
    fn suggested_settings(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Option<String>;
}

/// How to measure a database server. `README.md` in this folder describes the two scripts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BenchServer {
    pub(crate) query: Script,
    pub(crate) script: Script,
    /// The arguments with which both scripts reach the server. The first is its system user.
    pub(crate) args: Vec<String>,
    pub(crate) tool: LoadTool,
    /// The name of the setting for the size of its cache.
    pub(crate) cache_setting: &'static str,
    /// The name of the volume profile for it, and the options that make its commits faster.
    pub(crate) profile: (&'static str, &'static [(&'static str, &'static str)]),
}
