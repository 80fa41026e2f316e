//! Reads the page of a real node in Chromium, with its TLS and its login, through a blackout.

use std::time::Duration;

use serde_json::json;

use crate::lab::harness::Lab;
use crate::status_page::browser::Browser;
use crate::status_page::{check_first_screen, check_layout, copy_command, text_of, wait_for};

const NODES: [&str; 2] = ["node01", "node02"];
/// The address of node02, which survives.
const HOST: &str = "192.168.8.12";
/// Only ends a hang.
const PATIENCE: Duration = Duration::from_secs(420);

const SPEC: &str = "\
controls: {password: {file: ./password}}
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}, disk: /glvol00}
  node02: {id: 2, addresses: {management: 192.168.8.12}, disk: /glvol00}
fenceDevices:
  hypervisor:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root}
    secrets: {identity_file: {file: ./fence_key}}
    plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster}
services:
  db:
    storage: 1GiB
    resources:
      - ip: {address: 192.168.7.99/24}
      - postgresql: {}
backups:
  nightly: {service: db, password: {file: ./password}, repository: REPOSITORY}
";

fn deploy() -> Lab {
    let lab = Lab::up(&NODES);
    lab.run(&["source", NODES[0], NODES[1]]).exits(0);
    let repository = lab.run(&["repository", "ssh"]).exits(0).stdout.trim().to_owned();
    std::fs::copy(lab.ssh_dir().join("fence_key"), lab.path("fence_key")).unwrap();
    lab.shell("umask 077; echo Long-Secret-1 >password").exits(0);
    lab.apply(&lab.spec_from_body(&SPEC.replace("REPOSITORY", &repository))).exits(0);
    lab.wait_until_within(PATIENCE, "node02", "grep -q 'health.healthy' /run/bricklayer-watch/report");
    lab
}

/// The browser does not have the cluster's authority, so its user accepts the certificate.
fn log_in(lab: &Lab) -> Browser {
    let (mut page, url) = (lab.browser(HOST), format!("https://{HOST}:9751/"));
    assert_eq!(page.call("Page.navigate", &json!({"url": url}))["errorText"], "net::ERR_CERT_AUTHORITY_INVALID");
    page.call("Security.setIgnoreCertificateErrors", &json!({"ignore": true}));
    std::fs::write(lab.path("ca.pem"), lab.sh("node02", "cat /etc/bricklayer/tls/ca.pem")).unwrap();
    let refusal = lab.shell(&format!("curl -s --cacert ca.pem -u anyone:wrong {url}")).exits(0).stdout.clone();
    let file = refusal.split(' ').find(|word| word.starts_with('/')).expect("the refusal names the file");
    let password = lab.sh("node02", &format!("cat {file}"));
    page.open(&format!("https://anyone:{}@{HOST}:9751/", password.trim()));
    wait_for(&mut page, "#connection", "Live");
    page
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_page_alone_leads_through_a_blackout() {
    let lab = deploy();
    let page = &mut log_in(&lab);
    wait_for(page, "#service-db td:nth-of-type(4)", "ago");
    wait_for(page, ".word", "healthy");
    let row = text_of(page, "#service-db");
    assert!(row.contains("192.168.7.99:5432") && row.contains("MiB of 1.0 GiB"), "{row}");
    check_layout(page, "real-healthy", HOST);
    check_first_screen(page, "healthy");

    // Otherwise, the fencing of node01 would switch it on again.
    lab.set_hypervisor_mode("only-off");
    lab.run(&["cut", NODES[0], NODES[1]]).exits(0);
    wait_for(page, "title", "not connected");
    assert_eq!(page.evaluate("document.querySelector('#offline a').href"), "https://192.168.8.11:9751/");
    check_layout(page, "real-dark", HOST);

    lab.run(&["boot", "node02"]).exits(0);
    wait_for(page, ".command", "recover");
    check_layout(page, "real-blackout", HOST);
    check_first_screen(page, "down");
    assert_eq!(text_of(page, "h1"), "db is down");
    assert_eq!(text_of(page, ".place"), "Type it as root on node02.");
    let row = text_of(page, "#service-db");
    assert!(row.contains("MiB of 1.0 GiB, ") && row.matches(" ago").count() == 3, "{row}");

    lab.answer("node02", &copy_command(page), "node01").exits(0);
    wait_for(page, "#service-db", "running");
    wait_for(page, "#outages", "node02 was offline for");
    check_layout(page, "real-recovered", HOST);
    check_first_screen(page, "at risk");

    lab.sh("node02", "systemctl stop bricklayer-watch");
    wait_for(page, "title", "not connected");
    lab.sh("node02", "systemctl start bricklayer-watch");
    wait_for(page, "#connection", "Live");
    wait_for(page, "#outages", "node02 was offline for");
}
