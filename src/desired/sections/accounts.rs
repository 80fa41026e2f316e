//! The section `accounts` of a spec.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::{AbsPath, AccountName};

/// A user with a group of the same name, or only a group. Files on a volume belong to ids, so these must be the same on
/// all nodes. bricklayer creates an account before it installs packages. It never deletes one, or changes its ids.
///
/// ```yaml
/// accounts:
///   office: {gid: 3000}
///   wiki: {uid: 901, groups: [office]}
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Account {
    /// The id of the user: `901`. Without it, the account is only a group.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub uid: Option<u32>,
    /// The id of the group: `901`. The default is `uid`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub gid: Option<u32>,
    /// Further groups of the user: `[www-data]`. The user stays in a group that you leave out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<AccountName>,
    /// The home directory of a new user: `/srv/wiki`. It is not created. The default is `/nonexistent`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub home: Option<AbsPath>,
    /// The shell of a new user: `/bin/sh`. By default, the user cannot log in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shell: Option<AbsPath>,
}

impl Account {
    pub(crate) fn group_id(&self) -> Option<u32> {
        self.gid.or(self.uid)
    }
}
