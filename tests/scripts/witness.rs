//! Tests the scripts of the witness with the real tools of NSS.

use std::fs;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;

use super::catalog::script;
use super::sandbox::Sandbox;

/// A witness with a new authority. The sandbox is also the node.
fn witness() -> Sandbox {
    let sandbox = Sandbox::with_folders(&["etc/corosync/qnetd"]);
    let tool = fs::read_to_string("/usr/bin/corosync-qnetd-certutil").unwrap();
    let tool = sandbox.write("tool", &tool.replace("/etc/", &sandbox.path("etc/")));
    sandbox.fake_program("corosync-qnetd-certutil", &format!(r#"exec bash {tool} "$@""#));
    sandbox.fake_program("systemctl", r#"[ "$2" != is-active ]"#);
    sandbox.fake_program("chgrp", "");
    sandbox.fake_program("sync", "");
    assert_eq!(sandbox.status(script("witness-server"), &["serve"], ""), 0);
    sandbox
}

fn sign(witness: &Sandbox, node: &Sandbox) -> String {
    node.stdout(script("witness-client"), &["request", "office"]);
    let request = BASE64.encode(node.read("etc/corosync/qdevice/net/nssdb.next/request.pem"));
    assert_eq!(witness.status(script("witness-server"), &["sign", "office", "node01"], &request), 0);
    BASE64.encode(witness.read("var/lib/bricklayer/witness/office/node01.pem"))
}

#[test]
#[ignore = "needs corosync-qnetd"]
fn a_node_installs_only_the_certificate_for_its_own_key() {
    let (node, other, client) = (witness(), witness(), script("witness-client"));
    assert_eq!(node.stdout(client, &["query"]), "");
    let own = sign(&node, &node);
    let request = node.stdout(client, &["query"]).replace("request\t", "signed\tnode01 ");
    let of_witness = node.stdout(script("witness-server"), &["query", "office"]);
    let authority = of_witness.strip_suffix(&request).expect("the witness names the request");

    assert_eq!(node.status(client, &["install"], &sign(&other, &other)), 1);
    assert!(!node.read("calls").contains("stop corosync-qdevice"));
    for _ in 0..2 {
        assert_eq!(node.status(client, &["install"], &own), 0);
        let keys = node.stdout(client, &["query"]);
        assert!(
            keys.starts_with(&format!("cluster\toffice\n{authority}expires\t")) && !keys.contains("request"),
            "{keys}"
        );
    }

    assert_eq!(node.status(client, &["install"], &sign(&other, &node)), 0);
    assert!(!node.stdout(client, &["query"]).contains(authority));
}
