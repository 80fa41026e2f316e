//! Tests the content of the status page. `tests/status_page` tests it in a browser.

use serde_json::Value;

use super::*;
use crate::model::{
    DrillStatus, FailoverStatus, Health, LockstepStatus, ManagerStatus, NodeFailure, NodeName, ResyncStatus,
    ServiceName, ServicePhase, Status,
};
use crate::view::drill::tests::sample_drill;
use crate::view::plan_text::tests::plan_with_every_step_type;
use crate::view::status::tests::{degraded, service};

const NOW: Timestamp = Timestamp::UNIX_EPOCH;

fn status(name: &str, health: Health) -> Status {
    Status { cluster: ClusterName::new(name).unwrap(), health, ..degraded() }
}

fn render(statuses: &[Status], page: impl Fn(Vec<ClusterView<'_>>) -> StatusPage) -> StatusPage {
    let snapshots: Vec<_> =
        statuses.iter().map(|status| ClusterSample::new(status.clone(), &plan_with_every_step_type())).collect();
    let (reconciles, heal_counts) = (&Reconciles::default(), &HealCounts::default());
    let views = snapshots.iter().map(|snapshot| ClusterView {
        name: &snapshot.status.cluster,
        is_simulated: false,
        served_by: None,
        invalid_spec: None,
        observed: Some(snapshot),
        reconciles,
        heal_counts,
        history: None,
    });
    page(views.collect())
}

fn list(statuses: &[Status]) -> StatusPage {
    render(statuses, |clusters| fleet(clusters, &[], NOW))
}

fn details(status: Status) -> String {
    render(&[status], |clusters| cluster(&clusters[0], NOW)).document()
}

#[test]
fn the_worst_cluster_is_listed_first() {
    let manager =
        Some(ManagerStatus { services: vec![service(Some(ServicePhase::Failed))], ..ManagerStatus::default() });
    let outage = Status { manager, ..status("d", Health::Degraded) };
    let mut silent = status("e", Health::Unknown);
    silent.nodes[0].reachable = false;
    let page = list(&[
        status("a", Health::Healthy),
        status("b", Health::Unknown),
        status("c", Health::Degraded),
        outage,
        silent,
    ]);
    let names: Vec<&str> = page.ids().iter().filter_map(|id| id.strip_prefix("cluster-")).collect();
    assert_eq!(names, ["e", "d", "c", "b", "a"]);
    assert_eq!(page.title, "4 of 5 clusters need attention · bricklayer");
}

#[test]
fn the_last_drill_is_shown_with_its_lost_writes() {
    let manager = Some(ManagerStatus { drills: vec![DrillStatus::of(&sample_drill())], ..ManagerStatus::default() });
    let html = details(Status { manager, ..degraded() });
    assert!(html.contains("Last drill") && html.contains("longest pause 11.0 s, 3 writes lost"), "{html}");
}

#[test]
fn a_volume_shows_why_its_resync_is_a_full_one() {
    let mut status = degraded();
    let (volume, full_because) = (status.volumes[0].name.clone(), Some("<b> is new".to_owned()));
    let resync = Some(ResyncStatus { volume, phase: None, full_because });
    status.volumes[0].lockstep = Some(LockstepStatus { replicas: vec![], alone_since: None, resync });
    let html = details(status);
    assert!(html.contains("resync of volume data00 reads all files, because &lt;b&gt; is new"), "{html}");
}

#[test]
fn a_node_cannot_add_markup() {
    let mut status = Status { because: vec!["<xmp> `<xmp>`".into()], ..degraded() };
    status.nodes[0].os = Some("<xmp>".into());
    for html in [details(status.clone()), list(&[status]).document(), not_watched("<xmp>", NOW).document()] {
        assert!(html.contains("&lt;xmp&gt;") && !html.contains("<xmp"), "{html}");
    }
}

#[test]
fn unknown_values_are_shown_as_unknown() {
    let mut status = degraded();
    status.volumes[0].heal_pending = None;
    let html = details(status);
    assert!(html.contains(">unknown</strong>") && html.contains(r#"node02</b> <span class="state">unknown"#), "{html}");
}

#[test]
fn the_page_of_a_cluster_shows_where_each_service_can_fail_over_to() {
    let page = |ready, covers: &[NodeFailure], missing: &[&str]| {
        let (service, node) = (ServiceName::new("db").unwrap(), NodeName::new("node02").unwrap());
        let missing = missing.iter().map(|gap| (*gap).to_owned()).collect();
        let failover =
            vec![FailoverStatus { service, node, ready, covers: covers.to_vec(), missing, awaits_upgrade: false }];
        details(Status { manager: Some(ManagerStatus { failover, ..ManagerStatus::default() }), ..degraded() })
    };
    for (html, sentence, badge) in [
        (
            page(Some(true), &NodeFailure::ALL, &[]),
            "can fail over to node02 after a crash or a pulled plug",
            "good\">ready",
        ),
        (page(Some(true), &[NodeFailure::Crash], &[]), "but not a pulled plug", "warn\">partly ready"),
        (page(Some(false), &[], &["run `<xmp>`"]), "node02: run <code>&lt;xmp&gt;</code>", "bad\">not ready"),
        (page(None, &[], &["no answer"]), "may not be able to fail over to node02: no answer", "unknown\">unknown"),
    ] {
        assert!(html.contains(&format!("{sentence}</span><span class=\"badge {badge}<")), "{html}");
    }
    assert!(!details(degraded()).contains("Failover"));
}

#[test]
fn an_event_contains_only_the_parts_that_have_changed() {
    let before = list(&[status("a", Health::Degraded), status("b", Health::Degraded)]);
    let event = |page: &StatusPage| -> Value {
        serde_json::from_str(page.event_since(&before).strip_prefix("data: ").unwrap()).unwrap()
    };
    assert_eq!((&event(&before)["parts"], &event(&before)["order"]), (&json!({}), &Value::Null));
    let event = event(&list(&[status("a", Health::Healthy), status("b", Health::Degraded)]));
    assert!(event["parts"]["cluster-a"].is_string() && event["parts"]["cluster-b"].is_null(), "{event}");
    assert_eq!(event["order"], json!(["summary", "group-Degraded", "cluster-b", "group-Healthy", "cluster-a"]));
}
