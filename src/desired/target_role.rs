//! Whether a service is to run, from the spec and from the role that Pacemaker stores.

use super::{Service, ServiceState};
use crate::model::Role;

impl Service {
    /// Whether the service should run. `state` in the spec comes first, then Pacemaker's `target-role` (set by
    /// `service enable` and `service disable`), then `autostart`.
    pub(crate) fn should_run(&self, target_role: Option<&str>) -> bool {
        match (self.state, target_role) {
            (Some(state), _) => state == ServiceState::Started,
            (None, Some(role)) => role == Role::Started.word(),
            (None, None) => self.autostart,
        }
    }
}
