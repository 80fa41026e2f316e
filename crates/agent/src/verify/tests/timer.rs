use std::fs::File;
use std::time::UNIX_EPOCH;

use serde_json::json;
use tempfile::TempDir;

use crate::system::time::{seconds, unix_time};
use crate::verify::store::{Folders, store, store_json};
use crate::verify::timer::{Schedule, next_comparison};

fn two_volumes() -> (TempDir, Folders) {
    let root = tempfile::tempdir().unwrap();
    let folders = Folders { stored: root.path().join("stored"), volatile: root.path().to_owned() };
    for volume in ["a", "b"] {
        store(&folders.schedule(volume), "604800 259200 1000").unwrap();
    }
    (root, folders)
}

fn started(folders: &Folders, running: &str) -> Option<String> {
    next_comparison(folders, || Ok(running.to_owned())).unwrap().map(|it| it.0)
}

fn fail_job(folders: &Folders, duration: u64, ago: u64) {
    store_json(&folders.job("a"), &json!({"phase": "comparing", "seconds": duration})).unwrap();
    File::open(folders.job("a")).unwrap().set_modified(UNIX_EPOCH + seconds(unix_time() - ago)).unwrap();
}

#[test]
fn a_node_compares_one_volume_at_a_time() {
    let (_root, folders) = two_volumes();
    assert_eq!(started(&folders, "bricklayer-compare-c.service loaded active running\n"), None);
    for volume in ["a", "b"] {
        assert_eq!(started(&folders, "").unwrap(), volume);
        store(&folders.last_full(volume), &format!(r#"{{"began": {}}}"#, unix_time())).unwrap();
    }
    assert_eq!(started(&folders, ""), None);
}

#[test]
fn a_comparison_that_keeps_failing_pauses_and_lets_others_run() {
    let (_root, folders) = two_volumes();
    fail_job(&folders, 1, 300);
    assert_eq!(started(&folders, "").unwrap(), "b");
    store(&folders.schedule("b"), "0 0 1000").unwrap();
    fail_job(&folders, 3600, 3 * 3600);
    assert_eq!(started(&folders, ""), None);
    fail_job(&folders, 3600, 5 * 3600);
    assert_eq!(started(&folders, "").unwrap(), "a");
}

#[test]
fn a_monthly_schedule_follows_the_calendar() {
    let time = |text: &str| text.parse::<jiff::Timestamp>().unwrap().as_second();
    let schedule = Schedule { period: 31 * 86400, offset: 3600 };
    assert_eq!(schedule.last_time(time("2026-03-01T00:59:59Z")), Some(time("2026-02-01T01:00:00Z")));
    assert_eq!(schedule.last_time(time("2026-03-01T01:00:00Z")), Some(time("2026-03-01T01:00:00Z")));
}
