//! Runs the office on virtual machines with Debian 13, whose kernel has `AppArmor`.

use std::fs;

use super::{CHAT, Office, SCANS, SHOP};
use crate::lab::harness::Lab;
use crate::lab::soak::compose::machines::FOR_MACHINES;
use crate::lab::soak::office::guide::{Guide, NODES};

/// The machines are too slow for the database of the shop.
const ONLY_WEB: &str = "services:
  worker: !reset null
  tables: !reset null
  db: !reset null
  cache: !reset null
  echo: !reset null
  web: {depends_on: !reset null}
";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn with_apparmor_three_applications_and_a_share_have_one_address() {
    let lab = Lab::up_machines_with_apparmor(&NODES);
    let fencing = FOR_MACHINES.replace("KEY", &lab.ssh_dir().join("fence_key").to_string_lossy());
    let mut office = Office::new(Guide { lab, spec: "office.yaml" }, &fencing);
    office.patience *= 6;
    let (guide, lab) = (&office.guide, &office.guide.lab);
    fs::write(lab.path("shop/compose.override.yaml"), ONLY_WEB).unwrap();
    guide.edit("80/24}", "80/24, monitorLink: false}");
    office.add_records(&[SHOP, SCANS, CHAT]);
    office.apply("");
    office.fetch_authority();
    office.await_names();
    office.scan("before");
    // This container has `no-new-privileges`.
    let script = "grep enforce /proc/self/attr/current && { sleep 60 & kill $!; }";
    lab.sh(office.active(), &format!("podman exec bricklayer-chat_web sh -c '{script}'"));

    for round in ["first", "second"] {
        let [active, _] = guide.active_and_standby("web");
        lab.run(&["cut", active]).exits(0);
        office.await_names();
        office.scan(round);
        office.apply("");
    }
    assert_eq!(office.certificates_issued(), 1);
    office.remove_chat();
}
