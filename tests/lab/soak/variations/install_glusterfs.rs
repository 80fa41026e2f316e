//! Tests the installation of `GlusterFS`: its services must not start before bricklayer starts them.

use crate::lab::harness::{Lab, Release};

const ONE_VOLUME: &str = "volumes:\n  alone: {bricks: [node01:/glvol00/alone]}\n";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn missing_packages_are_installed_without_starting_their_services() {
    let lab = Lab::up_bare(Release::Bookworm, &["node01"]);
    lab.add_host_names();
    lab.sh("node01", "! command -v glusterd");
    let spec = lab.spec(&["node01"], ONE_VOLUME);
    let plan = lab.plan(&spec);
    assert!(plan.ids("run").contains(&"node/node01/install"), "{:?}", plan.ids("run"));

    lab.apply(&spec).exits(0);
    assert!(lab.gluster("volume info alone").contains("Status: Started"));
    lab.sh("node01", "test ! -e /usr/sbin/policy-rc.d");
    let installed =
        lab.journal().into_iter().find(|line| line["step"] == "node/node01/install" && line["outcome"] == "Done");
    let installed = installed.expect("the installation is in the journal")["at"].clone();
    let installed = installed.as_str().expect("the time is a string").to_owned();
    // glusterd was started once, and only after the installation.
    let early =
        format!("journalctl -q -o cat -u glusterd -u glustereventsd --until \"$(date -d {installed} '+%F %T.%N')\"");
    assert_eq!(lab.sh("node01", &early), "");
    assert_eq!(lab.sh("node01", "journalctl -q -o cat -u glusterd | grep -c ^Started").trim(), "1");
    assert_eq!(lab.plan(&spec).code, 0);
}
