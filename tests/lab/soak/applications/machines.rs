//! Runs the office on virtual machines with Debian 13, whose kernel has `AppArmor`.
//!
//! An emulated processor cannot keep up with five volumes, so one service has the proxy, the share and all applications.

use std::fs;
use std::thread::sleep;
use std::time::Duration;

use super::{CHAT, Office, SCANS, SHOP};
use crate::lab::harness::Lab;
use crate::lab::soak::compose::machines::FOR_MACHINES;
use crate::lab::soak::office::guide::{Guide, NODES};

const REST_OF_THE_SERVICE: &str = "      - samba:
          users: {ann: {password: {file: ./password}}}
          shares: {office: {path: /srv/web/office, write: [ann]}}
      - compose: ./compose.yaml
    https: {shop.example.com: shop:80, scans.office.internal: archive:80, chat.example.org: chat:80}
";
/// The machines are also too slow for the database of the shop.
const COMPOSE: &str = "services:
  shop:
    extends: {file: shop/compose.yaml, service: web}
    depends_on: !reset null
    networks: !reset null
  archive:
    extends: {file: scans/compose.yaml, service: archive}
    volumes: !override [/srv/web/office/Scans:/opt/site/scans]
  chat:
    extends: {file: chat/compose.yaml, service: web}
";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn with_apparmor_three_applications_and_a_share_have_one_address() {
    let lab = Lab::up_machines_with_apparmor(&NODES);
    let fencing = FOR_MACHINES.replace("KEY", &lab.ssh_dir().join("fence_key").to_string_lossy());
    let mut office = Office::new(Guide { lab, spec: "office.yaml" }, &fencing);
    office.patience *= 6;
    let (guide, lab) = (&office.guide, &office.guide.lab);
    let spec = fs::read_to_string(lab.path(guide.spec)).unwrap();
    fs::write(lab.path(guide.spec), [spec.split_once("  files:\n").unwrap().0, REST_OF_THE_SERVICE].concat()).unwrap();
    fs::write(lab.path("compose.yaml"), COMPOSE).unwrap();
    lab.shell("cp -p shop/.env .").exits(0);
    guide.edit("80/24}", "80/24, monitorLink: false}");
    office.add_records(&[SHOP, SCANS, CHAT]);
    office.apply("");
    office.fetch_authority();
    office.await_names();
    office.scan("before");
    // This container has `no-new-privileges`, so its profile is stacked with another one.
    let script = "grep ^bricklayer-container- /proc/self/attr/current && { sleep 60 & kill $!; }";
    lab.sh(office.active(), &format!("podman exec bricklayer-web_chat sh -c '{script}'"));

    for round in ["first", "second"] {
        let [active, standby] = guide.active_and_standby("web");
        lab.run(&["cut", active]).exits(0);
        office.await_names();
        office.scan(round);
        // The queries of a waiting command would take the processor from the resync.
        let is_resynced = "journalctl -b -u bricklayer-lockstep-web | grep -q 'release:'";
        office.await_that("the resync ends", || {
            sleep(Duration::from_secs(20));
            lab.succeeds(standby, is_resynced)
        });
    }
    assert_eq!(office.certificates_issued(), 1);

    guide.edit("  web:\n", "  web:\n    state: absent\n");
    let boots = || NODES.map(|node| lab.sh(node, "cat /proc/sys/kernel/random/boot_id"));
    let before = boots();
    office.apply("--allow disruptive,destructive");
    assert_eq!(boots(), before, "a removal gets no node fenced");
    for node in NODES {
        let traces = "podman ps --all --quiet; podman images --quiet; ls -d /glvol00/web /srv/web /etc/bricklayer/proxy
            ls -d /etc/bricklayer/compose/web /etc/systemd/system/bricklayer-*web*; true";
        assert_eq!(lab.sh(node, traces), "", "on {node}");
    }
}
