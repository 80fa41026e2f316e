//! Tests the scripts that read and change the address family of glusterd.

use super::catalog::script;
use super::sandbox::Sandbox;

const FILE: &str = "etc/glusterfs/glusterd.vol";
const PACKAGED: &str =
    "volume management\n    option ping-timeout 0\n#   option transport.address-family inet6\nend-volume\n";

/// A node whose glusterd listens on IP version `listening`, or on none.
fn node(text: &str, listening: &str) -> Sandbox {
    let sandbox = Sandbox::with_folders(&["etc/glusterfs"]);
    sandbox.write(FILE, text);
    sandbox.fake_program("ss", &format!("[ \"$1\" != -Hltn{listening} ] || echo LISTEN"));
    sandbox.fake_program("systemctl", "");
    sandbox
}

#[test]
fn only_a_glusterd_on_ipv4_is_restarted() {
    for (listening, running, restarts) in [("", "-", false), ("4", "inet", true), ("6", "inet6", false)] {
        let sandbox = node(PACKAGED, listening);
        assert_eq!(sandbox.stdout(script("query-family"), &[]), format!("inet\t{running}\n"));
        sandbox.stdout(script("listen-on-ipv6"), &[]);
        assert_eq!(sandbox.stdout(script("query-family"), &[]), format!("inet6\t{running}\n"));
        assert_eq!(sandbox.read("calls").contains("systemctl try-restart glusterd.service"), restarts);
    }
}

#[test]
fn the_family_is_replaced_and_other_lines_stay() {
    let with = |family| PACKAGED.replace("end-", &format!("    option transport.address-family {family}\nend-"));
    let sandbox = node(&with("inet"), "");
    for _ in 0..2 {
        sandbox.stdout(script("listen-on-ipv6"), &[]);
        assert_eq!(sandbox.read(FILE), with("inet6"));
    }
}

#[test]
fn a_truncated_file_is_not_changed() {
    let sandbox = node("volume management\n", "4");
    assert_eq!(sandbox.status(script("listen-on-ipv6"), &[], ""), 1);
    assert_eq!(sandbox.read(FILE), "volume management\n");
}
