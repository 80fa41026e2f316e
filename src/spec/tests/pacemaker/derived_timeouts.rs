//! Tests of the timeouts that bricklayer derives from the token, fence delays and fencing times.

use std::time::Duration;

use super::*;
use crate::desired::timing::{self, FenceTimes};
use crate::desired::{Resource, Spec};
use crate::model::NodeName;

fn spec(replacements: &[(&str, &str)]) -> Spec {
    let loaded = from_bytes("test.yaml", postgres_ha_with(&[&[WITHOUT_LOCKSTEP], replacements].concat()).into_bytes());
    loaded.spec.unwrap_or_else(|| panic!("{:?}", loaded.findings))
}

fn times(node01: u64, node02: u64) -> FenceTimes {
    let time = |name: &str, seconds| (NodeName::new(name).unwrap(), Duration::from_secs(seconds));
    FenceTimes::from([time("node01", node01), time("node02", node02)])
}

fn derived(spec: &Spec, times: &FenceTimes) -> Option<u64> {
    timing::derived_ping_timeout(spec, spec.volumes.values().next().unwrap(), times).map(|ping| ping.as_secs())
}

#[test]
fn the_ping_timeout_leaves_fencing_a_reserve_of_twelve_seconds() {
    let none = FenceTimes::new();
    assert_eq!(derived(&spec(&[]), &none), Some(43));
    assert_eq!(derived(&spec(&[("token: 20s", "token: 3s")]), &none), Some(24));
    // 3.5 + 0.7 + 2 + 4 + 2 + 12 = 24.2, and 5 + 1 + 2 + 4 + 2 + 12 = 26: the next whole second.
    assert_eq!(derived(&spec(&[("token: 20s", "token: 3500ms")]), &none), Some(25));
    assert_eq!(derived(&spec(&[("token: 20s", "token: 5s")]), &none), Some(27));
    assert_eq!(derived(&spec(&[("token: 20s", "token: 500ms")]), &none), Some(21));
}

#[test]
fn measured_fencing_times_change_the_ping_timeout_and_the_fence_delay() {
    let spec = spec(&[("token: 20s", "token: 3s")]);
    let seconds = |times: &FenceTimes| timing::fence_delay(&spec, times).as_secs();
    assert_eq!((seconds(&times(4, 4)), derived(&spec, &times(4, 4))), (2, Some(24)));
    assert_eq!((seconds(&times(9, 4)), derived(&spec, &times(9, 4))), (7, Some(34)));
    assert_eq!(derived(&spec, &times(1, 1)), Some(21));
    let half = FenceTimes::from([(NodeName::new("node01").unwrap(), Duration::from_secs(9))]);
    assert_eq!((seconds(&half), derived(&spec, &half)), (2, Some(29)), "the default fencing time is 4 s");
}

#[test]
fn there_is_no_fence_delay_with_a_third_vote() {
    let three = from_bytes("test.yaml", with_nodes(3).replace(WITHOUT_LOCKSTEP.0, WITHOUT_LOCKSTEP.1).into_bytes())
        .spec
        .unwrap();
    assert_eq!(timing::priority_fencing_delay(&three, &FenceTimes::new()), None);
    let device = postgres_ha_with(&[WITHOUT_LOCKSTEP]) + "quorumDevice: {host: qd1, tls: off}\n";
    let device = from_bytes("test.yaml", device.into_bytes()).spec.unwrap();
    assert_eq!(timing::priority_fencing_delay(&device, &FenceTimes::new()), None);
    assert_eq!(derived(&device, &FenceTimes::new()), Some(41));
    // With three nodes, Corosync adds 650 ms to the token: 20.65 + 24.78 + 0 + 4 + 2.
    assert_eq!(derived(&three, &FenceTimes::new()), Some(64));
}

#[test]
fn derived_timeouts_are_valid_for_every_token() {
    let none = FenceTimes::new();
    for token in ["500ms", "1s", "1999ms", "2s", "3s", "7s", "20s", "1m", "2m", "5m", "7m"] {
        let spec = spec(&[("token: 20s", &format!("token: {token}"))]);
        let volume = spec.volumes.values().next().unwrap();
        let bound = timing::time_to_fence(&spec, volume, &none).unwrap().total();
        assert!(timing::ping_timeout(&spec, volume, &none) > bound, "{token}");
        let service = spec.services.values().next().unwrap();
        let io = timing::min_io_timeout(&spec, service, &none).unwrap();
        for resource in &service.resources {
            let may = timing::operations(&spec, service, resource, &none);
            let files = !matches!(resource, Resource::Ip(_));
            assert!(!files || (may.start >= io && may.stop >= io && may.monitor >= io), "{token} {may:?}");
            assert!(timing::restart_window(&spec, service, &none) >= may.start.max(may.stop).max(may.monitor));
        }
    }
}

#[test]
fn without_pacemaker_volumes_keep_the_default_ping_timeout() {
    let article = from_bytes("test.yaml", include_bytes!("../../../../specs/article.yaml").to_vec()).spec.unwrap();
    assert_eq!(derived(&article, &FenceTimes::new()), None);
    let volume = article.volumes.values().next().unwrap();
    assert_eq!(timing::ping_timeout(&article, volume, &FenceTimes::new()).as_secs(), 42);
}

#[test]
fn with_lockstep_the_ping_timeout_outlasts_five_minutes_of_fencing_unless_the_spec_sets_shorter_times() {
    let ping = |replacements: &[(&str, &str)]| {
        let loaded = from_bytes("test.yaml", postgres_ha_with(replacements).into_bytes());
        assert_eq!(loaded.findings, []);
        derived(&loaded.spec.unwrap(), &FenceTimes::new()).unwrap()
    };
    assert_eq!(ping(&[]), 330);
    assert_eq!(ping(&[("token: 20s", "token: 1m")]), 370);
    assert_eq!(ping(&[("- mount: gldata00", "- mount: {name: gldata00, timeouts: {stop: 121s}}")]), 50);
    assert_eq!(ping(&[("    autostart: false", "    maxRestarts: 2\n    restartWindow: 5m")]), 140);
}
