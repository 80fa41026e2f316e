//! Reads the first screen of a simulated office in each kind of trouble.

use std::process::Command;

use simulator::{NodeName, Store, World};

use super::browser::Browser;
use super::{Fleet, HOST, TOKEN, check_first_screen, check_layout, copy_command, text_of, wait_for};
use crate::watch::BackgroundProcess;

/// Otherwise, `watch` would repair some of the faults.
const DRY_RUN: &str = "--dry-run";

/// The page of a healthy office. The browser ends first.
struct Office {
    page: Browser,
    watch: Option<BackgroundProcess>,
    address: String,
    fleet: Fleet,
}

impl Office {
    fn open() -> Self {
        let fleet = Fleet::of(&[("bricklayer", include_str!("office.yaml"))]);
        fleet.run("simulate pass 70m");
        let (watch, address) = fleet.watch(&format!("127.0.0.1:0 {DRY_RUN}"));
        // On a busy machine, the first check delays a request for longer than a connection may take.
        crate::watch::wait_for("true", || fleet.file(".bricklayer/office/last-known.json").exists().to_string());
        let mut page = Browser::start(Command::new("sh"), &fleet.file("chromium"), HOST);
        page.open(&format!("http://anyone:{TOKEN}@{address}/clusters/office/"));
        wait_for(&mut page, ".word", "healthy");
        Self { page, watch: Some(watch), address, fleet }
    }

    fn simulate(&self, events: &[&str]) {
        for event in events {
            self.fleet.run(&format!("simulate {event}"));
        }
    }

    fn change(&self, change: impl FnOnce(&mut World)) {
        Store::new(self.fleet.file(".bricklayer/office/world.json")).change(change).unwrap();
    }

    /// Runs `meanwhile` while no `watch` runs.
    fn restart_watch(&mut self, meanwhile: &[&str]) {
        self.watch = None;
        wait_for(&mut self.page, "title", "not connected");
        self.simulate(meanwhile);
        self.watch = Some(self.fleet.watch(&format!("{} {DRY_RUN}", self.address)).0);
        wait_for(&mut self.page, "#connection", "Live");
    }

    /// Waits for the word and a text of the cause.
    fn expect(&mut self, name: &str, word: &str, cause: &str) {
        wait_for(&mut self.page, ".cause", cause);
        wait_for(&mut self.page, ".word", word);
        check_layout(&mut self.page, name, HOST);
        check_first_screen(&mut self.page, word);
    }
}

/// Otherwise, each check would remove the label "Copied".
fn check_button_survives_an_update(page: &mut Browser) {
    page.evaluate(
        "document.querySelectorAll('#cluster-office, .command button').forEach(it => it.classList.add('old'))",
    );
    wait_for(page, "#cluster-office:not(.old)", "recover");
    assert_eq!(page.evaluate("document.querySelector('.command button').className"), "old");
}

#[test]
#[ignore = "needs Chromium, see CONTRIBUTING.md"]
fn a_blackout_shows_one_command_and_the_last_known_values() {
    let office = &mut Office::open();
    let row = text_of(&mut office.page, "#service-files");
    for text in [r"\\192.168.7.81\office", "node0", "MiB of 1.0 GiB", "min ago"] {
        assert!(row.contains(text) && !row.contains("unknown"), "{row}");
    }
    assert_eq!(office.page.evaluate("document.querySelector('#service-wiki a').href"), "https://wiki.lan/");
    check_layout(&mut office.page, "office", HOST);
    check_first_screen(&mut office.page, "healthy");

    office.restart_watch(&["unplug node01", "unplug node02"]);
    office.expect("all-off", "unknown", "");
    let row = text_of(&mut office.page, "#service-files");
    assert!(row.contains("MiB of 1.0 GiB, ") && row.matches("last known").count() == 2, "{row}");
    assert!(!text_of(&mut office.page, "main").contains("never"));

    office.simulate(&["boot node01", "pass 2m"]);
    wait_for(&mut office.page, ".command", "recover");
    office.expect("blackout", "down", "node02");
    assert_eq!(text_of(&mut office.page, "h1"), "db, files and wiki are down");
    assert_eq!(text_of(&mut office.page, "#summary").matches("bricklayer ").count(), 1);
    assert!(copy_command(&mut office.page).starts_with("bricklayer cluster recover"));
    assert!(text_of(&mut office.page, ".place").contains(office.fleet.0.path().to_str().unwrap()));

    office.page.open(&format!("http://{}/", office.address));
    wait_for(&mut office.page, "#cluster-office", "are down");
    assert!(copy_command(&mut office.page).starts_with("bricklayer cluster recover"));
    check_button_survives_an_update(&mut office.page);
    check_layout(&mut office.page, "blackout-list", HOST);
}

#[test]
#[ignore = "needs Chromium, see CONTRIBUTING.md"]
fn the_outage_of_a_pulled_plug_survives_a_restart_of_watch() {
    let office = &mut Office::open();
    office.simulate(&["unplug node01", "pass 3m"]);
    wait_for(&mut office.page, "#outages", "node01 went offline");
    office.expect("pulled-plug", "at risk", "node01");
    let outages = text_of(&mut office.page, "#outages");
    office.restart_watch(&[]);
    wait_for(&mut office.page, "#outages", "node01 went offline");
    assert_eq!(text_of(&mut office.page, "#outages"), outages);
}

#[test]
#[ignore = "needs Chromium, see CONTRIBUTING.md"]
fn each_lesser_trouble_has_its_own_cause() {
    let office = &mut Office::open();
    office.fleet.run("service disable wiki --yes");
    office.expect("stopped", "stopped", "");
    office.fleet.run("service enable wiki --yes");

    office.change(|world| world.backups.are_unreachable = true);
    office.simulate(&["pass 2m"]);
    office.expect("failing-backup", "at risk", "backup");
    wait_for(&mut office.page, "#service-files", "problem");
    office.change(|world| world.backups.are_unreachable = false);
    office.simulate(&["pass 2m"]);
    wait_for(&mut office.page, ".word", "healthy");

    let store_files = |count| {
        move |world: &mut World| {
            for node in world.nodes.values_mut() {
                node.directory_mut("/data1/files").unwrap().files = count;
            }
        }
    };
    office.change(store_files(300_000));
    wait_for(&mut office.page, "#service-files", "0 B of 1.0 GiB");
    office.expect("full-storage", "down", "full");
    office.change(store_files(0));

    office.change(|world| world.unmount(&NodeName::from("node02"), "/data1"));
    office.expect("lost-disk", "at risk", "node02");
}
