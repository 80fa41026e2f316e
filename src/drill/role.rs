//! What a drill needs from a database.

use crate::desired::Mount;
use crate::model::{NodeName, Script, ServiceName};
use crate::observed::PlanContext;

pub(crate) trait DatabaseDrill {
    /// `None` if the programs of `node` are not known.
    fn client(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<DrillClient>;
}

/// A script that writes to a service during a drill. `src/drill/scripts/README.md` lists its actions.
pub(crate) struct DrillClient {
    pub(crate) script: Script,
    /// The mount that stores the writes.
    pub(crate) mount: Mount,
    /// The arguments after those that all clients have.
    pub(crate) args: Vec<String>,
    /// What it writes, and where: `rows to the table t`.
    pub(crate) target: String,
    /// Whether it can kill the processes of the service.
    pub(crate) can_crash: bool,
}
