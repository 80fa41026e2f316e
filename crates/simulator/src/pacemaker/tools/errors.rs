//! The exit statuses and messages that Pacemaker's programs have in common.

/// Exit status if no daemon answers (`CRM_EX_DISCONNECT`).
pub(crate) const DISCONNECTED: i32 = 102;
/// Exit status if the requested object does not exist (`CRM_EX_NOSUCH`).
pub(crate) const NO_SUCH: i32 = 105;
/// Exit status after a timeout (`CRM_EX_TIMEOUT`).
pub(super) const TIMED_OUT: i32 = 124;
pub(crate) const NOT_CONNECTED: &str = "Could not connect to the CIB: Transport endpoint is not connected\nInit failed, could not perform requested operations\n";
