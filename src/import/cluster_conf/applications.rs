//! Converts rgmanager's application resources, such as Apache, to the equivalent OCF agents of Pacemaker.

use super::attributes::text;
use super::resources::{Parameters, ResourceElement, check_attributes, ocf};
use crate::desired::Resource;
use crate::import::element_log::ElementLog;
use crate::model::SpecPath;
use crate::tools::rgmanager::mappings::counterpart;

/// Converts an application such as Apache, or reports why Pacemaker cannot run it.
pub(super) fn convert(
    kind: &str,
    member: &ResourceElement<'_>,
    path: &SpecPath,
    log: &mut ElementLog<'_>,
) -> Option<Resource> {
    let Some(counterpart) = counterpart(kind) else {
        log.dropped(member.definition, why_not(kind));
        return None;
    };
    let parameter = |(attribute, name): &(&str, &str)| {
        text(member.definition, attribute).map(|value| ((*name).to_owned(), value.to_owned()))
    };
    let mut parameters: Parameters = counterpart.parameters.iter().filter_map(parameter).collect();
    complete(kind, member, &mut parameters);
    match kind {
        "postgres-8" => log.suggest(
            member.definition,
            "if the database is on a GlusterFS volume, replace this resource with postgresql",
        ),
        "oracledb" => {
            log.changed(member.definition, path, "the listener is not started; add it as `heartbeat:oralsnr`");
        }
        _ => {}
    }
    let mut known: Vec<&str> = counterpart.parameters.iter().map(|(attribute, _)| *attribute).collect();
    if kind == "apache" && !text(member.definition, "config_file").is_some_and(|file| file.starts_with('/')) {
        known.push("server_root");
    }
    check_attributes(member, path, &known, log);
    ocf(counterpart.agent, parameters, member, path, log)
}

/// Adds the OCF parameters that are not a plain copy of one rgmanager attribute.
fn complete(kind: &str, member: &ResourceElement<'_>, parameters: &mut Parameters) {
    match kind {
        // The path of the configuration is relative to the root of the server.
        "apache" => {
            let root = text(member.definition, "server_root").unwrap_or("/etc/httpd");
            let config = parameters.entry("configfile".to_owned()).or_insert_with(|| "conf/httpd.conf".to_owned());
            if !config.starts_with('/') {
                *config = format!("{root}/{config}");
            }
        }
        "postgres-8" => {
            let folder = parameters
                .get("config")
                .and_then(|config| config.rsplit_once('/'))
                .map(|(folder, _)| folder.to_owned());
            parameters.extend(folder.map(|folder| ("pgdata".to_owned(), folder)));
        }
        // rgmanager marks the owner of a volume group with a tag.
        "lvm" => drop(parameters.insert("vg_access_mode".to_owned(), "tagging".to_owned())),
        _ => {}
    }
}

/// The reason why the rgmanager resource type `kind` cannot be imported.
fn why_not(kind: &str) -> String {
    match kind {
        "action" => "bricklayer calculates intervals and timeouts itself".to_owned(),
        "drbd" => "Pacemaker promotes DRBD in a promotable clone, and the spec has no clones".to_owned(),
        "nfsexport" => "Pacemaker has no such resource; enable the NFS server of the system on every node".to_owned(),
        "vm" => "bricklayer does not manage virtual machines".to_owned(),
        _ => format!(
            "bricklayer knows no counterpart of `{kind}` in Pacemaker; add an `ocf`, `lsb` or `systemd` resource"
        ),
    }
}
