//! Tests the history with recorded logs, and with logs that have only the entries that matter.

use super::*;
use crate::model::{Answer, Facts, Intent, Output};
use crate::tools::recorded_output;

fn history_of(answers: &[(&str, Output)]) -> History {
    let text = include_bytes!("../../../specs/postgres-ha-tuned.yaml").to_vec();
    let spec = crate::spec::from_bytes("postgres-ha-tuned.yaml", text).spec.unwrap();
    let mut facts = Facts::default();
    for (node, output) in answers {
        let answer = Answer::new(Ok(output.clone()), Timestamp::UNIX_EPOCH);
        facts.record(&NodeName::new(*node).unwrap(), logs::node_history().command, answer);
    }
    history(&PlanContext::new(&spec, &facts, &Intent::default()))
}

fn lines(lines: &[&str]) -> Output {
    Output {
        status: 0,
        stdout: lines.iter().map(|line| line.replace(' ', "\t").replace('_', " ") + "\n").collect(),
        stderr: String::new(),
    }
}

#[test]
fn a_recorded_power_cut_is_reported_from_the_last_log_entry_to_the_failback() {
    let past = history_of(&[
        ("node01", recorded_output::read("95-history/lost.txt")),
        ("node02", recorded_output::read("95-history/survivor.txt")),
    ]);
    let [absence] = &past.absences[..] else { panic!("{past:#?}") };
    assert_eq!(absence.node.as_str(), "node01");
    assert_eq!(past.unreachable_nodes, []);
    insta::assert_snapshot!(crate::view::outage_history::history(&past, None, crate::view::TextStyle::plain()), @r"
    cluster01-tuned: outages in the last 30 days
      - service01 was down for 15.8 s in total

    service01 was down (2026-11-27 13:23:25.3, UTC): stopped on node02, started
      again on node01 after 2.2 s

    node01 was offline for 12.1 s (2026-11-27, UTC)
      13:23:35.1 last journal entry
      13:23:38.8 declared lost by the cluster
      13:23:41.9 fenced by node02 (reboot)
      13:23:41.9 booted
      13:23:46.5 service01 started on node02 after 11.3 s of downtime
      13:23:47.3 rejoined the cluster
      13:23:48.1 self-heal of data00 started
      13:23:49.4 self-heal of data00 healed 38 entries
      13:23:59.4 service01 moved back to node01 after 2.2 s of downtime
    ");
}

#[test]
fn a_node_that_is_fenced_on_request_may_be_on_again_before_the_others_miss_it() {
    let fenced = "event 108 pacemaker-fenced Operation_'reboot'_targeting_node02_by_node01_for_x@node01:_OK_(complete)";
    let past = history_of(&[
        ("node01", lines(&["boot 1 200", fenced, "event 110 pacemaker-controld Node_node02_state_is_now_lost"])),
        ("node02", lines(&["boot 1 107", "boot 109 200"])),
    ]);
    let absence = &past.absences[0];
    let at = |seconds| Some(Timestamp::from_second(seconds).unwrap());
    assert_eq!((absence.failed_at, absence.on_at), (at(107), at(109)));
}

#[test]
fn a_fence_test_is_one_fencing_also_if_the_cluster_asks_for_it_meanwhile() {
    let result = |client| {
        format!("event 112 pacemaker-fenced Operation_'reboot'_targeting_node02_by_node01_for_{client}:_OK_(Done)")
    };
    let [requested, merged] = ["stonith-admin.28@node01", "pacemaker-controld.12@node01_(merged)"].map(result);
    let mut node01 = lines(&["boot 1 200", &controller(110, "node02", "lost"), &requested, &merged]);
    node01.stdout = node01.stdout.replace("stonith-admin", "stonith_admin");
    let past = history_of(&[("node01", node01), ("node02", lines(&["boot 1 107", "boot 111 200"]))]);
    let [fencing] = &past.absences[0].fencing[..] else { panic!("{past:#?}") };
    assert!(fencing.on_request);
}

#[test]
fn of_two_nodes_that_lose_their_connection_the_fenced_one_counts_as_lost() {
    let fenced = "event 109 pacemaker-fenced Operation_'reboot'_targeting_node01_by_node02_for_x@node02:_OK_(complete)";
    let past = history_of(&[
        (
            "node01",
            lines(&["boot 1 108", "boot 110 200", "event 104 pacemaker-controld Node_node02_state_is_now_lost"]),
        ),
        ("node02", lines(&["boot 1 200", "event 103 pacemaker-controld Node_node01_state_is_now_lost", fenced])),
    ]);
    let [absence] = &past.absences[..] else { panic!("{past:#?}") };
    assert_eq!((absence.node.as_str(), absence.failed_at), ("node01", None), "it lived on until it was fenced");
}

fn controller(at: u32, node: &str, state: &str) -> String {
    format!("event {at} pacemaker-controld Node_{node}_state_is_now_{state}")
}

fn fenced(at: u32, node: &str, by: &str) -> String {
    format!("event {at} pacemaker-fenced Operation_'reboot'_targeting_{node}_by_{by}_for_x@{by}:_OK_(complete)")
}

#[test]
fn a_drained_node_and_a_fence_test_are_no_outages() {
    let mut node01 = log(&[
        "boot 1 400".to_owned(),
        database(20, "start", "node01"),
        database(90, "stop", "node01"),
        "event 99 pacemaker-controld Initiating_controller_shutdown_sequence".to_owned(),
        fenced(150, "node02", "node01"),
        controller(151, "node02", "lost"),
        database(160, "start", "node01"),
        controller(170, "node02", "member"),
    ]);
    node01.stdout = node01.stdout.replace(" for x@", " for stonith_admin.7@");
    let node02 = log(&[
        "boot 1 148".to_owned(),
        "boot 155 400".to_owned(),
        database(93, "start", "node02"),
        controller(101, "node01", "lost"),
        controller(130, "node01", "member"),
    ]);
    let past = history_of(&[("node01", node01), ("node02", node02)]);
    insta::assert_snapshot!(crate::view::outage_history::history(&past, None, crate::view::TextStyle::plain()), @r"
    cluster01-tuned: no unplanned outages in the last 30 days
      - service01 was down for 15.0 s in total

    node01 was offline for 29.0 s, stopped cleanly (1970-01-01, UTC)
      00:01:33.0 service01 started on node02 after 3.0 s of downtime
      00:01:41.0 left the cluster
      00:02:10.0 rejoined the cluster

    node02 was offline for 22.0 s, fenced on request (1970-01-01, UTC)
      00:02:28.0 last journal entry
      00:02:30.0 fenced by node01 (reboot)
      00:02:31.0 declared lost by the cluster
      00:02:35.0 booted
      00:02:40.0 service01 started on node01 after 12.0 s of downtime
      00:02:50.0 rejoined the cluster
    ");
}

#[test]
fn two_outages_of_a_node_half_a_minute_apart_are_reported_as_two() {
    let survivor = [
        "boot 1 200".to_owned(),
        controller(104, "node01", "lost"),
        fenced(106, "node01", "node02"),
        controller(115, "node01", "member"),
        controller(134, "node01", "lost"),
        fenced(136, "node01", "node02"),
        controller(145, "node01", "member"),
    ];
    let past = history_of(&[
        ("node01", lines(&["boot 1 100", "boot 110 130", "boot 140 200"])),
        ("node02", lines(&survivor.each_ref().map(String::as_str))),
    ]);
    let at = |seconds| Timestamp::from_second(seconds).unwrap();
    let times = |absence: &Absence| {
        let [attempt] = &absence.fencing[..] else { panic!("{absence:#?}") };
        (absence.failed_at, absence.lost_at, attempt.at, absence.on_at, absence.member_at)
    };
    let first = (Some(at(100)), Some(at(104)), at(106), Some(at(110)), Some(at(115)));
    let second = (Some(at(130)), Some(at(134)), at(136), Some(at(140)), Some(at(145)));
    assert_eq!(past.absences.iter().map(times).collect::<Vec<_>>(), [first, second]);
}

#[test]
fn a_node_that_is_lost_half_a_minute_after_another_was_fenced_has_its_own_outage() {
    let first =
        [controller(104, "node01", "lost"), fenced(106, "node01", "node02"), controller(115, "node01", "member")];
    let second = controller(134, "node02", "lost");
    let past = history_of(&[
        ("node01", lines(&["boot 1 100", "boot 110 200", &second])),
        ("node02", lines(&["boot 1 130", &first[0], &first[1], &first[2]])),
    ]);
    let lost: Vec<&str> = past.absences.iter().map(|absence| absence.node.as_str()).collect();
    assert_eq!(lost, ["node01", "node02"]);
}

fn database(at: u32, operation: &str, node: &str) -> String {
    format!("event {at} pacemaker-controld Result_of_{operation}_operation_for_service01-postgresql_on_{node}:_ok")
}

fn log(events: &[String]) -> Output {
    lines(&events.iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn a_power_loss_of_all_nodes_is_an_outage_although_no_node_reported_it() {
    let [first, second] = ["boot 1 100".to_owned(), "boot 700 900".to_owned()];
    let past = history_of(&[
        (
            "node01",
            log(&[
                first.clone(),
                second.clone(),
                controller(10, "node02", "member"),
                database(20, "start", "node01"),
                controller(710, "node02", "member"),
                database(730, "start", "node01"),
            ]),
        ),
        ("node02", log(&[first, second, controller(10, "node01", "member"), controller(710, "node01", "member")])),
    ]);
    insta::assert_snapshot!(crate::view::outage_history::history(&past, None, crate::view::TextStyle::plain()), @r"
    cluster01-tuned: outages in the last 30 days
      - service01 was down for 10 min in total

    node01 was offline for 10 min (1970-01-01, UTC)
      00:01:40.0 last journal entry
      00:11:40.0 booted
      00:11:50.0 rejoined the cluster
      00:12:10.0 service01 started on node01 after 10 min of downtime

    node02 was offline for 10 min (1970-01-01, UTC)
      00:01:40.0 last journal entry
      00:11:40.0 booted
      00:11:50.0 rejoined the cluster
    ");
}

#[test]
fn a_node_that_fails_while_the_other_one_is_off_has_an_outage() {
    let node01 = [
        "boot 1 100".to_owned(),
        "boot 125 900".to_owned(),
        controller(10, "node02", "member"),
        database(20, "start", "node01"),
        controller(710, "node02", "member"),
        database(730, "start", "node01"),
    ];
    let node02 = [
        "boot 1 120".to_owned(),
        "boot 700 900".to_owned(),
        controller(10, "node01", "member"),
        controller(104, "node01", "lost"),
        fenced(106, "node01", "node02"),
        database(115, "start", "node02"),
        controller(710, "node01", "member"),
    ];
    let past = history_of(&[("node01", log(&node01)), ("node02", log(&node02))]);
    insta::assert_snapshot!(crate::view::outage_history::history(&past, None, crate::view::TextStyle::plain()), @r"
    cluster01-tuned: outages in the last 30 days
      - service01 was down for 10 min in total

    node01 was offline for 10 min (1970-01-01, UTC)
      00:01:40.0 last journal entry
      00:01:44.0 declared lost by the cluster
      00:01:46.0 fenced by node02 (reboot)
      00:01:55.0 service01 started on node02 after 15.0 s of downtime
      00:02:05.0 booted
      00:11:50.0 rejoined the cluster

    node02 was offline for 9 min (1970-01-01, UTC)
      00:02:00.0 last journal entry
      00:11:40.0 booted
      00:11:50.0 rejoined the cluster
      00:12:10.0 service01 started on node01 after 10 min of downtime
    ");
}

#[test]
fn a_node_that_served_alone_and_failed_again_has_two_outages() {
    let node01 = [
        "boot 1 100".to_owned(),
        "boot 200 300".to_owned(),
        "boot 400 900".to_owned(),
        controller(10, "node01", "member"),
        database(20, "start", "node01"),
        controller(210, "node01", "member"),
        database(220, "start", "node01"),
        controller(410, "node01", "member"),
        database(420, "start", "node01"),
    ];
    let past = history_of(&[("node01", log(&node01))]);
    let down: Vec<_> =
        past.absences.iter().flat_map(|absence| &absence.services).map(|outage| outage.down_ms).collect();
    assert_eq!(down, [Some(120_000), Some(120_000)]);
}

#[test]
fn a_clean_reboot_and_a_boot_before_the_installation_are_no_failures() {
    let node01 = [
        "boot 1 5".to_owned(),
        "boot 8 100".to_owned(),
        "boot 110 900".to_owned(),
        controller(10, "node01", "member"),
        "event 99 pacemaker-controld Initiating_controller_shutdown_sequence".to_owned(),
        controller(120, "node01", "member"),
    ];
    assert_eq!(history_of(&[("node01", log(&node01))]).absences, []);
}

#[test]
fn an_outage_of_a_service_that_started_months_ago_is_found_and_older_outages_are_left_out() {
    const DAY: u32 = 24 * 3600;
    let node01 = [
        format!("clock {}", 100 * DAY),
        "boot 1 100".to_owned(),
        format!("boot 200 {}", 99 * DAY),
        format!("boot {} {}", 99 * DAY + 600, 100 * DAY),
        controller(10, "node01", "member"),
        database(20, "start", "node01"),
        controller(210, "node01", "member"),
        database(220, "start", "node01"),
        controller(99 * DAY + 610, "node01", "member"),
        database(99 * DAY + 620, "start", "node01"),
    ];
    let past = history_of(&[("node01", log(&node01))]);
    let [absence] = &past.absences[..] else { panic!("{past:#?}") };
    assert_eq!(absence.services[0].down_ms, Some(620_000));
}

#[test]
fn a_heal_long_after_the_return_of_a_node_does_not_belong_to_its_outage() {
    let heals = |at: i64| {
        let past = history_of(&[
            ("node01", lines(&["boot 1 100", "boot 103 900"])),
            (
                "node02",
                lines(&[
                    "boot 1 900",
                    "event 102 pacemaker-controld Node_node01_state_is_now_lost",
                    "event 105 pacemaker-controld Node_node01_state_is_now_member",
                    &format!("healed data00 {0} {0} 38", Timestamp::from_second(at).unwrap()),
                ]),
            ),
        ]);
        past.absences[0].heals.len()
    };
    assert_eq!((heals(110), heals(225)), (1, 0));
}
