//! The state of rgmanager's services.

use serde::{Deserialize, Serialize};

use crate::NodeName;

/// The package that turns a simulated machine into a node of RHEL 6.
pub const PACKAGE: &str = "rgmanager";

/// A service in `cluster.conf`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterConfService {
    pub state: u8,
    #[serde(default)]
    pub frozen: bool,
    pub owner: Option<NodeName>,
    #[serde(default)]
    pub last_owner: Option<NodeName>,
    #[serde(default)]
    pub fails_to_stop: bool,
}
