//! Checks the roles and databases of a spec: reserved names, unknown owners and readers, and roles that cannot log in.

use crate::desired::resources::Postgresql;
use crate::desired::resources::postgresql::{SqlDatabase, USER};
use crate::model::{Findings, SpecPath, SqlName};

/// Checks the roles and databases of `server`, which is at `path`.
pub(super) fn check_roles(server: &Postgresql, path: &SpecPath, findings: &mut Findings) {
    for role in server.roles.keys() {
        if role.as_str().starts_with("pg_") || matches!(role.as_str(), "public" | "none") {
            let message = format!("PostgreSQL reserves the name `{role}`");
            findings.error(path.at("roles").at(role), "reserved-name", message, "name the role after its application");
        } else if role.as_str() == "bricklayer_managed" {
            let message = "bricklayer marks the roles of the spec with this role";
            findings.error(path.at("roles").at(role), "reserved-name", message, "name the role after its application");
        }
    }
    for (database, written) in &server.databases {
        let path = path.at("databases").at(database);
        if matches!(database.as_str(), "template0" | "template1") {
            let message = format!("PostgreSQL copies each new database from `{database}`");
            findings.error(path.clone(), "reserved-name", message, "name the database after its application");
        }
        if let Some(locale) = &written.locale {
            check_locale(server, locale, path.at("locale"), findings);
        }
        let owner = &written.owner;
        if !server.roles.contains_key(owner) {
            let message = format!("the owner `{owner}` is not one of `roles`");
            let hint = format!("add `{owner}: {{password: {{file: ./{owner}.password}}}}` to `roles`");
            findings.error(path.at("owner"), "unknown-role", message, hint);
        }
        check_readers(server, written, &path.at("read"), findings);
    }
    if !server.roles.is_empty() && server.access.is_empty() {
        let message = "no role can log in from another machine: `access` is empty";
        let hint = "allow their network: `access: [host all all 192.168.7.0/24 scram-sha-256]`";
        findings.warn(path.at("roles"), "no-access", message, hint);
    }
}

fn check_readers(server: &Postgresql, database: &SqlDatabase, at: &SpecPath, findings: &mut Findings) {
    for role in &database.read {
        if *role == database.owner {
            let message = format!("`{role}` owns the database, so it can also write");
            findings.error(at.clone(), "owner-as-reader", message, "remove it from `read`");
        } else if role.as_str() == USER {
            let message = format!("`{role}` is the superuser, so it can also write");
            findings.error(at.clone(), "reserved-name", message, "add another role to `roles`, and list that");
        } else if !server.roles.contains_key(role) {
            let add = format!("add `{role}: {{password: {{file: ./{role}.password}}}}` to `roles`");
            let hint = findings.did_you_mean(role.as_str(), server.roles.keys().map(SqlName::as_str), &add);
            findings.error(at.clone(), "unknown-role", format!("the reader `{role}` is not one of `roles`"), hint);
        }
    }
}

fn check_locale(server: &Postgresql, locale: &str, at: SpecPath, findings: &mut Findings) {
    if !locale.starts_with(|c: char| c.is_ascii_lowercase())
        || locale.contains(|c: char| !c.is_ascii_alphanumeric() && c != '-')
    {
        findings.error(at, "bad-value", "this is not a language tag", "write `de-DE` in place of `de_DE.UTF-8`");
    } else if server.version.is_some_and(|version| version < 15) {
        findings.error(at, "bad-value", "`locale` needs PostgreSQL 15 or later", "raise `version`, or remove `locale`");
    }
}
