//! The key `hosts` of a spec.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Who adds the node names to `/etc/hosts`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Hosts {
    /// You make sure that the names resolve, for example in your DNS. bricklayer only checks them.
    #[default]
    Unmanaged,
    /// bricklayer adds all names from `addresses` in a marked block of `/etc/hosts` on every node. Each one needs an
    /// `ip`.
    Managed,
}
