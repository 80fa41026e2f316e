//! The files of a MariaDB server on each node.

use std::net::{IpAddr, Ipv4Addr};

use super::commands::CONTROL;
use super::safe_settings::{SafeSetting, complete, line};
use crate::desired::database::DatabaseFiles;
use crate::desired::resources::Cidr;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles, generated};
use crate::desired::resources::mariadb::{Mariadb, socket, unit_name};
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, Spec};
use crate::features::tls::report::Purpose;
use crate::model::ServiceName;

pub(super) const PACKAGE: &str = "mariadb-server";
pub(super) const CERTIFICATE: Purpose = Purpose::Database { word: "mariadb", product: "MariaDB" };
const FOLDERS: &str = "/etc/bricklayer/mariadb";

pub(super) fn all(spec: &Spec) -> impl Iterator<Item = (ServiceResource<'_>, &Mariadb)> {
    all_resources(spec).filter_map(|entry| match entry.resource {
        Resource::Mariadb(server) => Some((entry, server)),
        _ => None,
    })
}

pub(super) fn settings_file(service: &ServiceName) -> String {
    format!("{FOLDERS}/{service}/my.cnf")
}

pub(super) fn objects_file(service: &ServiceName) -> String {
    format!("{FOLDERS}/{service}/objects")
}

pub(super) fn control_file(service: &ServiceName) -> String {
    format!("/usr/local/lib/bricklayer/mariadb-{service}")
}

/// All that a node has for the server of a service.
pub(in crate::features) fn paths_of(service: &ServiceName) -> [String; 3] {
    [
        format!("/etc/systemd/system/{}.service", unit_name(service)),
        control_file(service),
        format!("{FOLDERS}/{service}"),
    ]
}

pub(super) fn files(spec: &Spec, service: &ServiceName, server: &Mariadb) -> ProgramFiles {
    let control = control_file(service);
    let unit = include_str!("mariadb.service").replace("@CONTROL@", &control).replace("@SERVICE@", service.as_str());
    let mut files = object_files(spec, service, server);
    files.extend(generated([
        (format!("/etc/systemd/system/{}.service", unit_name(service)), ProgramFile::of_text(unit, OnChange::Restart)),
        (settings_file(service), ProgramFile::of_text(settings(service, server, &[]), OnChange::Restart)),
        (control, ProgramFile::of_script(CONTROL.text)),
    ]));
    files
}

/// The files with the users and databases. They need no reload, because each plan compares them with the server.
pub(super) fn object_files(spec: &Spec, service: &ServiceName, server: &Mariadb) -> ProgramFiles {
    let mut lines = vec![format!("servers {}\n", spec.databases::<dyn DatabaseFiles>().count())];
    lines.extend(server.upgrade_to.iter().map(|version| format!("upgrade {version}\n")));
    for (name, user) in &server.users {
        lines.extend(user.from.iter().filter_map(|it| host(*it)).map(|host| format!("account {name} {host}\n")));
    }
    lines.extend(server.databases.iter().map(|(name, it)| format!("database {name} {}\n", it.owner)));
    for (name, database) in &server.databases {
        lines.extend(database.read.iter().map(|user| format!("reader {name} {user}\n")));
    }
    let objects = (objects_file(service), ProgramFile::of_text(lines.concat(), OnChange::Nothing));
    // No path can have a `$`, so the rules refuse such a name.
    let passwords = server.users.iter().filter(|(name, _)| !name.as_str().contains('$')).map(|(name, user)| {
        (format!("{FOLDERS}/{service}/passwords/{name}"), ProgramFile::of_secret(&user.password, OnChange::Nothing))
    });
    generated(passwords.chain([objects]))
}

/// bricklayer's own settings come last, because MariaDB also accepts abbreviations of their names.
pub(super) fn settings(service: &ServiceName, server: &Mariadb, waiting: &[SafeSetting]) -> String {
    format!(
        "{defaults}ssl_cert=/run/{unit}/server.pem\n{lines}\ndatadir={data}\nport={port}\nsocket={socket}\n\
         pid_file=/run/{unit}/server/pid\nskip_name_resolve=ON\nlog_bin=binlog\nbinlog_format=ROW\n",
        defaults = include_str!("defaults.cnf"),
        unit = unit_name(service),
        lines = complete(server, waiting).iter().map(|(name, value)| line(name, value)).collect::<String>(),
        data = server.data_dir,
        port = server.port,
        socket = socket(service),
    )
}

/// The host of an account. MariaDB has netmasks only for IPv4. It compares the text of an IPv6 address, in which a group
/// of zeros can be left out.
pub(super) fn host(Cidr { address, prefix }: Cidr) -> Option<String> {
    match (address, prefix) {
        (_, None) | (IpAddr::V4(_), Some(32..)) | (IpAddr::V6(_), Some(128..)) => Some(address.to_string()),
        (IpAddr::V4(_), Some(0)) => Some("%.%".to_owned()),
        (IpAddr::V6(_), Some(0)) => Some("%:%".to_owned()),
        (IpAddr::V4(_), Some(bits)) => Some(format!("{address}/{}", Ipv4Addr::from(u32::MAX << (32 - bits)))),
        (IpAddr::V6(address), Some(bits)) => {
            let groups = &address.segments()[..usize::from(bits / 16)];
            let texts: Vec<String> = groups.iter().map(|group| format!("{group:x}")).collect();
            (bits.is_multiple_of(16) && !groups.contains(&0)).then(|| texts.join(":") + ":%")
        }
    }
}

/// The release series in a version such as `10.11` or `1:10.11.6-0+deb12u1`.
pub(super) fn series(version: &str) -> Option<(u32, u32)> {
    let mut numbers = version.rsplit(':').next()?.split('.');
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}
