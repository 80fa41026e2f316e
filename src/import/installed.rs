//! Finds the features that only files on the nodes show. `import` reports them, because it cannot put them into a spec.

use crate::model::{Command, Program};
use crate::tools::corosync::join_unit;

/// Lists the files. The status is not 0 if a folder is missing.
pub(super) fn query() -> Command {
    let paths =
        ["/etc/bricklayer/", "/var/lib/bricklayer/verify/", "/var/lib/glusterd/secure-access", join_unit::SCRIPT_FILE];
    Command::reads(Program::Tool("find"), paths.into_iter().chain(["-maxdepth", "2"]))
}

/// The feature that a listed file belongs to, and the reason for the report.
pub(super) fn feature(path: &str) -> Option<(String, String)> {
    let copy = |key: &str| format!("copy `{key}` from the spec that has set it up");
    Some(match path.split('/').collect::<Vec<_>>()[1..] {
        ["etc", "bricklayer", "backups", name] => (format!("backup {name}"), copy("backups")),
        ["etc", "bricklayer", "notify", file] => (format!("channel {}", file.strip_suffix(".json")?), copy("notify")),
        ["etc", "bricklayer", "tls", "ca.pem"] => ("certificate authority".to_owned(), copy("tls")),
        [.., "verify", volume, "schedule"] => (format!("scheduled comparison of volume {volume}"), copy("verify")),
        ["usr", .., "join"] => ("start after the heal".to_owned(), copy("corosync.start")),
        [.., "glusterd", "secure-access"] => {
            ("TLS of glusterd".to_owned(), "it stays on, but the spec has no certificates".to_owned())
        }
        _ => return None,
    })
}
