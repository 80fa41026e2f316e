//! One unknown key causes one error, and no findings about the rest of the spec.

use super::findings;

const QUICKSTART: &str = include_str!("../../../tests/specs/quickstart.yaml");
const BACKUP: &str = "backups:\n  b: {service: db, repository: {directory: /mnt/nas}, password: {file: ./password}}\n";
const WATCHDOG: &str = "\
apiVersion: bricklayer/v1
cluster: c
transport: simulated
nodes: {a: {id: 1}, b: {id: 2}}
quorumDevice: {host: third}
watchdog: {device: /dev/watchdog}
volumes: {v: {replica: 2, lockstep: true, bricks: [a:/b/v/brick, b:/b/v/brick]}}
mounts: {m: {volume: v, path: /m}}
services: {s: {resources: [mount: m]}}
";

fn codes(text: &str) -> Vec<&'static str> {
    findings(text).into_iter().map(|(.., code)| code).collect()
}

#[test]
fn a_typo_in_any_key_adds_no_other_finding() {
    let shipped = [include_str!("../../../specs/postgres-ha.yaml"), include_str!("../../../specs/lockstep.yaml")];
    for text in [&format!("{QUICKSTART}{BACKUP}"), WATCHDOG].into_iter().chain(shipped) {
        assert!(super::from_bytes("t", text.into()).spec.is_some(), "{:?}", codes(text));
        let expected = [codes(text), vec!["unknown-key", "missing-key"]].concat();
        let typos = text.match_indices(':').map(|(at, _)| format!("{}x{}", &text[..at], &text[at..]));
        let found: Vec<_> = typos.map(|it| (codes(&it), it)).filter(|it| it.0.contains(&"unknown-key")).collect();
        assert!(found.len() > 10);
        for (codes, text) in found {
            assert!(codes.iter().all(|code| expected.contains(code)), "{codes:?}\n{text}");
        }
    }
}

#[test]
fn a_warning_that_does_not_depend_on_the_unknown_key_stays() {
    let text = QUICKSTART.replace("    resources:", "    colour: red\n    resources:");
    assert_eq!(codes(&text), ["unknown-key"]);
    assert_eq!(codes(&text.replace("replica: 2", "replica: 2\n    lockstep: false")), ["unknown-key"]);
}
