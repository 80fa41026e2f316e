//! Follows all of `docs/first-cluster.md`, from bare nodes to an application with HTTPS, a rollback and a drill.

use crate::lab::functional::first_cluster::{deploy_and_test_fencing, pull_the_plug};
use crate::lab::harness::{Lab, Release};
use crate::lab::soak::office::guide::{NODES, RECOVERY};

const NAME: &str = "site.office.internal";
const PROXY: &str = "192.168.7.80";

/// Answers the command's question, or gives it what the reader's computer has: an SSH key, and the name of the site.
fn adapted(lab: &Lab, command: &str) -> String {
    match command.split(' ').collect::<Vec<_>>()[..] {
        ["scp", ..] => command.replacen("scp", &format!("scp -F {}/config", lab.ssh_dir().display()), 1),
        ["curl", ..] => format!("{command} --resolve {NAME}:443:{PROXY}"),
        [_, "snapshot", "rollback", ..] | [_, "drill", ..] => format!("{command} --yes"),
        _ => command.to_owned(),
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_guide_leads_to_an_application_with_https_and_through_a_rollback() {
    let lab = &Lab::up_bare(Release::Trixie, &NODES);
    lab.run_for_all("registry").exits(0);
    lab.init("db.yaml").exits(0).prints("node02: 192.168.8.12, debian 13, 5 GiB free on /glvol00");
    deploy_and_test_fencing(lab);
    let (lost, other) = pull_the_plug(lab);
    lab.run(&["plug", &lost]).exits(0);
    lab.wait_until_within(RECOVERY, other, &format!("crm_mon -1 | grep -q 'Online:.*{lost}'"));
    lab.shell("bricklayer status --history db.yaml").prints(&lost).prints("db");

    for node in NODES {
        lab.sh(node, &format!("echo {PROXY} {NAME} >>/etc/hosts && sync /etc/hosts"));
    }
    for (command, shown) in Lab::guide_commands(5..=7) {
        let run = lab.shell(&adapted(lab, &command));
        run.exits(0);
        if !shown.contains("[...]") && !shown.is_empty() {
            assert_eq!(run.stdout, shown);
        }
    }
    lab.shell("bricklayer status db.yaml").exits(0).prints("healthy");
}
