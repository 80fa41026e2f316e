//! Finds mistakes in the `check` of a resource.

use std::time::Duration;

use hyper::Uri;

use crate::desired::resources::health_check::HealthCheck;
use crate::model::{Findings, SpecPath};

/// An answer can take this long, and may have waited for a volume meanwhile.
const SHORTEST_FAILURE: Duration = Duration::from_secs(10);

pub(super) fn check(check: &HealthCheck, at: &SpecPath, findings: &mut Findings) {
    let HealthCheck { tcp, host, http, command, fail_after } = check;
    if [tcp.is_some(), http.is_some(), !command.is_empty()].into_iter().filter(|it| *it).count() != 1 {
        let hint = "write `{tcp: 80}`, `{http: \"http://localhost/\"}` or `{command: [PROGRAM, ARGUMENT]}`";
        return findings.error(at.clone(), "bad-check", "a check needs one of `tcp`, `http` and `command`", hint);
    }
    let mistakes = [
        ("tcp", *tcp == Some(0), "0 is not a port", "write the port of the program"),
        ("host", host.is_some() && tcp.is_none(), "`host` requires `tcp`", "remove it"),
        (
            "http",
            http.as_ref().is_some_and(|url| !is_url(url)),
            "this is not a URL without a password",
            "write `http://localhost/PATH`, with escapes such as `%20` for other characters",
        ),
        (
            "command",
            command.first().is_some_and(|it| it.is_empty() || it.contains(' ')) || command.concat().contains('\0'),
            "a command is a list of words, and begins with its program",
            "write `[PROGRAM, ARGUMENT]`, or `[sh, -c, \"A LINE\"]`",
        ),
        (
            "failAfter",
            fail_after.is_some_and(|time| time.duration() < SHORTEST_FAILURE),
            "one slow answer would restart the service",
            "write at least `10s`",
        ),
    ];
    for (key, _, message, hint) in mistakes.into_iter().filter(|(_, is_made, ..)| *is_made) {
        findings.error(at.at(key), "bad-check", message, hint);
    }
}

fn is_url(text: &str) -> bool {
    let Ok(url) = text.parse::<Uri>() else { return false };
    let has_plain_host = url.authority().is_some_and(|it| {
        !it.host().is_empty() && !it.as_str().contains('@') && (it.as_str() == it.host() || it.port_u16().is_some())
    });
    text.is_ascii() && matches!(url.scheme_str(), Some("http" | "https")) && has_plain_host
}
