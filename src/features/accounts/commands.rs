//! Reads and creates the users and groups of a node.

use std::collections::BTreeMap;
use std::fmt;

use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::succeeded;

const QUERY_ACCOUNTS: Script = script!("query-accounts", "query-accounts.sh");
const MAKE_ACCOUNT: Script = script!("make-account", "make-account.sh");

/// A user or a group, by name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Principal {
    User(String),
    Group(String),
}

impl Principal {
    pub(super) fn name(&self) -> &str {
        let (Self::User(name) | Self::Group(name)) = self;
        name
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", if matches!(self, Self::User(_)) { "user" } else { "group" }, self.name())
    }
}

/// The ids of a user and of its primary group, or only that of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AccountIds {
    pub(super) uid: Option<u32>,
    pub(super) gid: u32,
}

impl fmt::Display for AccountIds {
    /// As in a spec.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{{{}gid: {}}}", self.uid.map(|uid| format!("uid: {uid}, ")).unwrap_or_default(), self.gid)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AccountEntry {
    pub(super) ids: AccountIds,
    /// Empty for a group, like `shell`.
    pub(super) home: String,
    pub(super) shell: String,
}

#[derive(Debug, Default)]
pub(super) struct NodeAccounts {
    pub(super) entries: BTreeMap<Principal, AccountEntry>,
    /// The users in each group, except those that have it as their primary group.
    pub(super) members: BTreeMap<String, Vec<String>>,
    pub(super) users_of_units: BTreeMap<String, String>,
}

impl NodeAccounts {
    pub(super) fn ids(&self, account: &Principal) -> Option<AccountIds> {
        self.entries.get(account).map(|entry| entry.ids)
    }

    /// The account that has one of `ids`, and another name than `name`.
    pub(super) fn rival(&self, name: &str, ids: AccountIds) -> Option<&Principal> {
        let has_id = |other: AccountIds| if other.uid.is_some() { other.uid == ids.uid } else { other.gid == ids.gid };
        self.entries.iter().find(|(other, entry)| other.name() != name && has_id(entry.ids)).map(|(other, _)| other)
    }
}

pub(super) fn query(
    accounts: impl Iterator<Item = Principal>,
    units: impl Iterator<Item = String>,
) -> Query<NodeAccounts> {
    let keys = accounts.map(|account| match account {
        Principal::User(name) => format!("passwd:{name}"),
        Principal::Group(name) => format!("group:{name}"),
    });
    let keys = keys.chain(units.map(|unit| format!("unit:{unit}")));
    Query { command: Command::reads(Program::Script(QUERY_ACCOUNTS), keys), read }
}

fn read(output: &Output) -> Result<NodeAccounts, ReadError> {
    succeeded(output, "systemd")?;
    let mut all = NodeAccounts::default();
    for line in output.stdout.lines() {
        let (kind, entry) = line.split_once('\t').ok_or_else(|| ReadError::Garbled(format!("`{line}` has no kind")))?;
        // The C library skips a damaged entry too.
        let _ = add_entry(&mut all, kind, entry);
    }
    Ok(all)
}

fn add_entry(all: &mut NodeAccounts, kind: &str, text: &str) -> Option<()> {
    let entry = |uid, gid: &str, home: &str, shell: &str| {
        Some(AccountEntry { ids: AccountIds { uid, gid: gid.parse().ok()? }, home: home.into(), shell: shell.into() })
    };
    match (kind, &text.split(':').collect::<Vec<_>>()[..]) {
        ("passwd", &[name, uid, gid, _, home, shell]) => {
            all.entries.entry(Principal::User(name.into())).or_insert(entry(
                Some(uid.parse().ok()?),
                gid,
                home,
                shell,
            )?);
        }
        // The shell drops the colon after the last field.
        ("group", &[name, gid, ref members @ ..]) => {
            all.entries.entry(Principal::Group(name.into())).or_insert(entry(None, gid, "", "")?);
            all.members.insert(name.into(), members.iter().flat_map(|it| it.split(',')).map(str::to_owned).collect());
        }
        ("unit", &[ref unit @ .., user]) => drop(all.users_of_units.insert(unit.join(":"), user.into())),
        _ => return None,
    }
    Some(())
}

pub(super) fn create(name: &str, AccountEntry { ids, home, shell }: &AccountEntry) -> Command {
    let of_user = ids.uid.into_iter().flat_map(|uid| [uid.to_string(), home.clone(), shell.clone()]);
    Command::changes(Program::Script(MAKE_ACCOUNT), [name.to_owned(), ids.gid.to_string()].into_iter().chain(of_user))
}

pub(super) fn join(user: &str, groups: &str) -> Command {
    Command::changes(Program::Tool("usermod"), ["--append", "--groups", groups, "--", user])
}
