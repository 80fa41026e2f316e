//! The reason for a closed heal gate.

use crate::model::NodeName;

/// Why a heal gate keeps a service from starting, such as a stale replica, and what the user can do.
pub(crate) struct ClosedGate {
    pub(crate) because: String,
    /// What the user can do to open the heal gate. `None` if it opens by itself.
    pub(crate) hint: Option<String>,
    /// The node that does not answer, if `cluster recover` would go on without it.
    pub(crate) awaited: Option<NodeName>,
}

impl ClosedGate {
    /// Formats the reason for the closed heal gate, followed by the hint if there is one.
    pub(crate) fn message(self) -> String {
        self.hint.map_or(self.because.clone(), |hint| format!("{}; {hint}", self.because))
    }
}
