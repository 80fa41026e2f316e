//! Finds mistakes in the resource `mariadb`.

use super::config::{host, series};
use super::safe_settings::setting_name;
use crate::desired::Spec;
use crate::desired::database::DatabaseFiles;
use crate::desired::resources::mariadb::Mariadb;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::features::neighbours::sockets;
use crate::model::{Findings, SpecPath, SqlName};

/// These would put data outside the volume, open the server, or break its start or its backups.
const OWN_SETTINGS: &str = "aria_log_dir_path basedir binlog_do_db binlog_expire_logs_seconds binlog_format \
    binlog_ignore_db binlog_space_limit bootstrap chroot datadir encrypt_binlog expire_logs_days grant_tables help \
    init_file innodb innodb_data_file_path innodb_data_home_dir innodb_log_group_home_dir innodb_page_size \
    innodb_undo_directory log_basename log_bin log_bin_index log_error max_binlog_total_size name_resolve pid_file port \
    socket unix_socket user wsrep_on";
/// Many guides have these lines, which bricklayer writes too.
const SAME_SETTINGS: [(&str, &str); 4] =
    [("binlog_format", "row"), ("skip_name_resolve", "on"), ("skip_name_resolve", "1"), ("skip_name_resolve", "true")];
const DURABLE: [(&str, &[&str]); 5] = [
    ("innodb_log_file_buffering", &["1", "on", "true"]),
    ("innodb_flush_log_at_trx_commit", &["1", "3"]),
    ("sync_binlog", &["1"]),
    ("innodb_doublewrite", &["1", "on", "true"]),
    ("default_storage_engine", &["innodb"]),
];
const OWN_USERS: [&str; 4] = ["mariadb.sys", "mysql", "public", "root"];
const OWN_DATABASES: [&str; 4] = ["information_schema", "mysql", "performance_schema", "sys"];
/// The package writes to it, also on a node that has not mounted the volume.
const PACKAGED_DATA: &str = "/var/lib/mysql/";
const LONGEST_GRANT: usize = 64;

pub(super) fn check(spec: &Spec, entry: &ServiceResource<'_>, server: &Mariadb, findings: &mut Findings) {
    let at = &entry.path;
    check_data_dir(spec, entry, server, findings);
    check_neighbours(spec, entry, server, findings);
    check_settings(server, at, findings);
    check_users(server, at, findings);
    check_databases(server, at, findings);
    if server.port < 1024 {
        findings.error(at.at("port"), "bad-value", "only root can listen on this port", "write 1024 or more");
    }
    let is_series = |text: &String| series(text).is_some_and(|(major, minor)| format!("{major}.{minor}") == *text);
    if !server.upgrade_to.iter().all(is_series) {
        findings.error(
            at.at("upgradeTo"),
            "bad-value",
            "this is not a release series",
            "write two numbers: `\"11.8\"`",
        );
    }
}

fn check_data_dir(spec: &Spec, entry: &ServiceResource<'_>, server: &Mariadb, findings: &mut Findings) {
    let data = &server.data_dir;
    let (problem, hint) = match entry.mount_with(spec, data) {
        None => ("is in no mount of the service", "write a path in a mount that it lists before `mariadb`".to_owned()),
        Some((name, mount)) if PACKAGED_DATA.starts_with(&format!("{}/", mount.path)) => (
            "is in a mount that hides the files of MariaDB's package",
            format!("give mount {name} a path such as /srv/db"),
        ),
        Some((_, mount)) if mount.path == *data => ("is the mount itself", format!("write `{data}/mysql`")),
        Some((name, mount)) if mount.image.is_none() => {
            ("is in no image", format!("add `image: {{size: 50GiB}}` to mount {name}"))
        }
        Some(_) if data.as_str().contains(':') => {
            ("has a `:`, at which MariaDB splits paths", "choose another path".to_owned())
        }
        Some(_) => return,
    };
    findings.error(entry.path.at("dataDir"), "mariadb-data", format!("{data} {problem}"), hint);
}

fn check_neighbours(spec: &Spec, entry: &ServiceResource<'_>, server: &Mariadb, findings: &mut Findings) {
    let nodes = spec.eligible_nodes(entry.service);
    for other in all_resources(spec).filter(|other| other.path != entry.path) {
        let name = other.service_name;
        if name == entry.service_name && other.resource.as_database::<dyn DatabaseFiles>().is_some() {
            let hint = "use two services, each with its own mount; or list several `databases` in one server";
            let message = format!("service {name} has another database server, and can have only one");
            findings.error(entry.path.clone(), "second-database", message, hint);
        } else if other.resource.settings().port() == Some(server.port)
            && sockets::may_overlap(entry, &other)
            && spec.eligible_nodes(other.service).iter().any(|node| nodes.contains(node))
        {
            let message = format!("service {name} also uses port {}, and can run on the same node", server.port);
            findings.error(entry.path.at("port"), "duplicate-port", message, "give one of them another `port`");
        }
    }
}

fn check_settings(server: &Mariadb, at: &SpecPath, findings: &mut Findings) {
    for (key, value) in &server.settings {
        let (at, full_name) = (at.at("settings").at(key), setting_name(key));
        let name =
            ["loose_", "skip_", "disable_", "enable_"].into_iter().fold(full_name.as_str(), str::trim_start_matches);
        let (message, hint) = if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
            ("this is not the name of a setting", "write a name such as `max_connections`")
        } else if SAME_SETTINGS.contains(&(&full_name, &value.to_ascii_lowercase())) {
            continue;
        } else if OWN_SETTINGS.split(' ').any(|own| own.starts_with(name)) {
            ("bricklayer needs its own value of this setting", "remove it; `dataDir` and `port` are keys of `mariadb`")
        } else if value.contains(char::is_control) || name.len() + 2 * value.len() > 4000 {
            ("MariaDB would read this value as several lines", "write one line of at most 1,900 bytes")
        } else if name == "default_time_zone" && !value.starts_with(['+', '-']) && !value.eq_ignore_ascii_case("system")
        {
            (
                "the server knows no names of time zones",
                "write an offset such as `+01:00`, or set the zone of the nodes",
            )
        } else {
            if DURABLE.iter().any(|(it, safe)| *it == name && !safe.iter().any(|it| it.eq_ignore_ascii_case(value))) {
                let message = "with this value, a failover or a restore can lose committed transactions";
                findings.warn(at, "mariadb-durability", message, "remove it");
            }
            continue;
        };
        findings.error(at, "mariadb-setting", message, hint);
    }
}

fn is_reserved(name: &SqlName, own: &[&str]) -> bool {
    let name = name.as_str().to_ascii_lowercase();
    own.contains(&name.as_str()) || name.starts_with("bricklayer_")
}

fn check_users(server: &Mariadb, at: &SpecPath, findings: &mut Findings) {
    for (name, user) in &server.users {
        let at = at.at("users").at(name);
        if is_reserved(name, &OWN_USERS) {
            findings.error(at.clone(), "mariadb-name", format!("the user `{name}` is reserved"), "choose another name");
        } else if name.as_str().contains('$') {
            findings.error(at.clone(), "mariadb-name", "the name of a user cannot have a `$`", "choose another name");
        }
        if user.from.is_empty() {
            findings.error(at.at("from"), "mariadb-access", "this user cannot log in", "add an address or a network");
        }
        for (index, client) in user.from.iter().enumerate() {
            let at = at.at("from").at(index);
            if let Some(network) = client.network().filter(|network| network != client) {
                let hint = format!("write `{}` for one client, or `{}`", client.address, String::from(network));
                findings.error(at, "mariadb-access", "this can mean a client or a network", hint);
            } else if host(*client).is_none() {
                let hint =
                    "list single addresses, or a prefix of whole groups that are not 0, such as `2001:db8:7::/48`";
                findings.error(at, "mariadb-access", "MariaDB cannot express this IPv6 network", hint);
            }
        }
    }
}

fn check_databases(server: &Mariadb, at: &SpecPath, findings: &mut Findings) {
    for (name, database) in &server.databases {
        let (at, owner) = (at.at("databases").at(name), &database.owner);
        let named = database.read.iter().filter(|user| *user != owner).map(|user| ("read", user));
        for (key, user) in [("owner", owner)].into_iter().chain(named) {
            if !server.users.contains_key(user) {
                let users = server.users.keys().map(SqlName::as_str);
                let hint = findings.did_you_mean(user.as_str(), users, "add it to `users`");
                findings.error(at.at(key), "mariadb-name", format!("there is no user `{user}`"), hint);
            }
        }
        if database.read.contains(owner) {
            let message = format!("`{owner}` owns the database, so it can also write");
            findings.error(at.at("read"), "owner-as-reader", message, "remove it from `read`");
        }
        if is_reserved(name, &OWN_DATABASES) {
            findings.error(at, "mariadb-name", format!("the database `{name}` is reserved"), "choose another name");
        } else if name.as_str().replace('_', r"\_").len() > LONGEST_GRANT {
            findings.error(at, "mariadb-name", "this name is too long", "use 64 characters; each `_` counts twice");
        }
    }
}
