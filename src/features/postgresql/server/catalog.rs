//! Reads the settings, roles and databases of a running PostgreSQL server, and creates roles and databases.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest, Sha256};

use super::{ServerPrograms, USER};
use crate::desired::resources::postgresql::SqlDatabase;
use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, SecretRef, SqlName, script};
use crate::tools::{field, succeeded};

/// Reports the settings, roles and databases of a running `PostgreSQL`.
const QUERY_CATALOG: Script =
    script!("query-catalog", "../scripts/sql.sh", "../scripts/settings-error.sh", "../scripts/query-catalog.sh");
const CHECK_PASSWORD: Script = script!(
    "check-password",
    "../scripts/sql.sh",
    "../scripts/unlogged.sh",
    "../scripts/verifier.sh",
    "../scripts/check-password.sh"
);
const SET_ROLE_PASSWORD: Script = script!(
    "set-role-password",
    "../scripts/sql.sh",
    "../scripts/unlogged.sh",
    "../scripts/verifier.sh",
    "../scripts/managed.sh",
    "../scripts/set-role-password.sh"
);
const MARK_ROLES: Script =
    script!("mark-roles", "../scripts/sql.sh", "../scripts/managed.sh", "../scripts/mark-roles.sh");
const LOCK_ROLE: Script = script!("lock-role", "../scripts/sql.sh", "../scripts/lock-role.sh");
const SET_DATABASE_OWNER: Script =
    script!("set-database-owner", "../scripts/sql.sh", "../scripts/set-database-owner.sh");
const QUERY_EXTENSIONS: Script = script!("query-extensions", "../scripts/sql.sh", "../scripts/query-extensions.sh");
const MAKE_EXTENSION: Script = script!("make-extension", "../scripts/sql.sh", "../scripts/make-extension.sh");
const QUERY_GRANTS: Script =
    script!("query-grants", "../scripts/sql.sh", "../scripts/readers.sh", "../scripts/query-grants.sh");
const SET_READERS: Script =
    script!("set-readers", "../scripts/sql.sh", "../scripts/readers.sh", "../scripts/set-readers.sh");

/// PostgreSQL cuts off a longer name.
const LONGEST_NAME: usize = 63;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Catalog {
    /// The settings that only a restart can change, by name.
    pub settings: BTreeMap<String, StartSetting>,
    /// The current memory and WAL sizes that bricklayer can tune, in MB, except those that `ALTER SYSTEM` has set.
    pub sizes_mb: BTreeMap<String, u64>,
    /// The settings in the server's `postgresql.conf` that `ALTER SYSTEM` overrides, with the overriding value.
    pub overridden: BTreeMap<String, String>,
    /// Why the server could not start again with its current settings. `None` if it could.
    pub rejected: Option<String>,
    /// The roles. The value is the iteration count and the salt of the role's SCRAM hash, or `None` if the role cannot
    /// log in with a password.
    pub roles: BTreeMap<String, Option<String>>,
    /// The roles that are or were in the spec, and that bricklayer has not locked.
    pub managed: BTreeSet<String>,
    /// The owner of each database.
    pub databases: BTreeMap<String, String>,
    /// The members of each [`reader_group`] that has any.
    pub readers: BTreeMap<String, BTreeSet<String>>,
}

/// A setting that the server reads only when it starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartSetting {
    /// The value that the running server uses for the setting.
    pub in_force: String,
    /// The value that the setting will have after a server restart, if it differs.
    pub waiting: Option<String>,
}

/// Reads the catalog of the server on `port`. `data` is its data directory, and `file` its `postgresql.conf`.
#[must_use]
pub fn catalog(programs: &ServerPrograms, port: u16, data: &AbsPath, file: &str) -> Query<Catalog> {
    let args = [USER, &programs.bin, &port.to_string(), data.as_str(), file];
    Query { command: Command::reads(Program::Script(QUERY_CATALOG), args), read }
}

fn read(output: &Output) -> Result<Catalog, ReadError> {
    succeeded(output, "sh")?;
    let mut catalog = Catalog::default();
    for line in output.stdout.lines() {
        match line.split('\t').collect::<Vec<_>>()[..] {
            ["setting", name, in_force, waiting] => {
                let setting = StartSetting { in_force: in_force.to_owned(), waiting: field(waiting)? };
                catalog.settings.insert(name.to_ascii_lowercase(), setting);
            }
            ["size", name, mb] => catalog.sizes_mb.extend(field(mb)?.map(|mb| (name.to_owned(), mb))),
            ["overridden", name, value] => drop(catalog.overridden.insert(name.to_owned(), value.to_owned())),
            ["rejected", reason] => catalog.rejected = Some(reason.to_owned()),
            ["role", name, salt] => drop(catalog.roles.insert(name.to_owned(), field(salt)?)),
            ["managed", name] => _ = catalog.managed.insert(name.to_owned()),
            ["database", name, owner] => drop(catalog.databases.insert(name.to_owned(), owner.to_owned())),
            ["reader", group, role] => _ = catalog.readers.entry(group.to_owned()).or_default().insert(role.to_owned()),
            _ => return Err(ReadError::Garbled(format!("`{line}` in the catalog of a database server"))),
        }
    }
    Ok(catalog)
}

fn args<'a>(programs: &'a ServerPrograms, port: &'a str, names: &[&'a str]) -> Vec<&'a str> {
    [&[USER, &programs.bin, port], names].concat()
}

/// Whether `role` has this password. `salt` is the value from [`Catalog::roles`].
#[must_use]
pub fn password(
    programs: &ServerPrograms,
    port: u16,
    role: &SqlName,
    password: &SecretRef,
    salt: Option<&str>,
) -> Query<bool> {
    let port = port.to_string();
    let args = args(programs, &port, &[role.as_str()]);
    let command = Command::reads(Program::Script(CHECK_PASSWORD), args);
    let read = |output: &Output| {
        succeeded(output, "sh")?;
        match output.stdout.trim() {
            "same" => Ok(true),
            "differs" => Ok(false),
            _ => Err(ReadError::Garbled("expected `same` or `differs`".to_owned())),
        }
    };
    Query { command: command.with_verifier(password.clone(), salt.map(str::to_owned)), read }
}

/// Creates `role` if it does not exist, and sets its password.
#[must_use]
pub fn set_role_password(programs: &ServerPrograms, port: u16, role: &SqlName, password: &SecretRef) -> Command {
    let port = port.to_string();
    let args = args(programs, &port, &[role.as_str()]);
    Command::changes(Program::Script(SET_ROLE_PASSWORD), args).with_verifier(password.clone(), None)
}

/// Adds `roles` to [`Catalog::managed`].
#[must_use]
pub fn mark_roles(programs: &ServerPrograms, port: u16, roles: &[&str]) -> Command {
    Command::changes(Program::Script(MARK_ROLES), args(programs, &port.to_string(), roles))
}

#[must_use]
pub fn lock_role(programs: &ServerPrograms, port: u16, role: &SqlName) -> Command {
    Command::changes(Program::Script(LOCK_ROLE), args(programs, &port.to_string(), &[role.as_str()]))
}

/// Creates `database` if it does not exist, and sets its owner.
#[must_use]
pub fn set_database_owner(programs: &ServerPrograms, port: u16, database: &SqlName, desired: &SqlDatabase) -> Command {
    let port = port.to_string();
    let args = args(programs, &port, &[database.as_str(), desired.owner.as_str()])
        .into_iter()
        .chain(desired.locale.as_deref());
    Command::changes(Program::Script(SET_DATABASE_OWNER), args)
}

#[derive(Debug)]
pub struct DatabaseSetup {
    pub locale: String,
    pub extensions: Vec<String>,
}

#[must_use]
pub fn database_setup(programs: &ServerPrograms, port: u16, database: &SqlName) -> Query<DatabaseSetup> {
    let read = |output: &Output| {
        succeeded(output, "sh")?;
        let mut lines = output.stdout.lines().map(str::to_owned);
        let locale = lines.next().ok_or_else(|| ReadError::Garbled("expected a locale".to_owned()))?;
        Ok(DatabaseSetup { locale, extensions: lines.collect() })
    };
    let port = port.to_string();
    Query {
        command: Command::reads(Program::Script(QUERY_EXTENSIONS), args(programs, &port, &[database.as_str()])),
        read,
    }
}

#[must_use]
pub fn make_extension(programs: &ServerPrograms, port: u16, database: &SqlName, extension: &SqlName) -> Command {
    let port = port.to_string();
    Command::changes(Program::Script(MAKE_EXTENSION), args(programs, &port, &[database.as_str(), extension.as_str()]))
}

/// The role through which the readers of `database` have their privileges. So other grants to them are never touched.
#[must_use]
pub fn reader_group(database: &SqlName) -> String {
    let name = format!("bricklayer_read_{database}");
    if name.len() <= LONGEST_NAME {
        return name;
    }
    let hash = Sha256::digest(&name);
    format!("{}_{:08x}", &name[..LONGEST_NAME - 9], u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]))
}

/// How many privileges the readers of `database` lack.
#[must_use]
pub fn missing_grants(programs: &ServerPrograms, port: u16, database: &SqlName) -> Query<u64> {
    let read = |output: &Output| {
        succeeded(output, "sh")?;
        output.stdout.trim().parse().map_err(|_| ReadError::Garbled("expected a number of privileges".to_owned()))
    };
    let (port, group) = (port.to_string(), reader_group(database));
    let args = args(programs, &port, &[database.as_str(), &group]);
    Query { command: Command::reads(Program::Script(QUERY_GRANTS), args), read }
}

#[must_use]
pub fn set_readers(programs: &ServerPrograms, port: u16, database: &SqlName, roles: &BTreeSet<SqlName>) -> Command {
    let (port, group) = (port.to_string(), reader_group(database));
    let args = args(programs, &port, &[database.as_str(), &group]).into_iter().chain(roles.iter().map(SqlName::as_str));
    Command::changes(Program::Script(SET_READERS), args)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn databases_with_long_names_do_not_share_their_readers() {
        let group = |name: &str| reader_group(&SqlName::new(name).unwrap());
        assert_eq!(group("My-shop"), "bricklayer_read_My-shop");
        let [one, two] = ["1", "2"].map(|end| group(&("a".repeat(62) + end)));
        assert!(one != two && one.len() == LONGEST_NAME, "{one} {two}");
    }
}
