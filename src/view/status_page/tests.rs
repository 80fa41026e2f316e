//! Tests the content of the status page. `tests/status_page` tests it in a browser.

use serde_json::Value;

use super::*;
use crate::model::{
    AbsPath, DrillStatus, FailoverStatus, ImageStatus, Impact, LockstepStatus, ManagerStatus, NodeFailure, NodeName,
    Remedy, RemedyCommand, ResyncStatus, ServiceName, ServiceOutline, ServicePhase, Status, StorageOutline,
};
use crate::view::drill::tests::sample_drill;
use crate::view::plan_text::tests::plan_with_every_step_type;
use crate::view::status::tests::{degraded, service};

const NOW: Timestamp = Timestamp::UNIX_EPOCH;

fn status(name: &str, severity: Impact) -> Status {
    let mut status = Status { cluster: ClusterName::new(name).unwrap(), ..degraded() };
    status.situation.severity = severity;
    status
}

/// `earlier` was observed before each of the `statuses`.
fn render(
    earlier: Option<&Status>,
    statuses: &[Status],
    page: impl Fn(Vec<ClusterView<'_>>) -> StatusPage,
) -> StatusPage {
    let sample = |status: &Status| {
        let mut known = LastKnown::default();
        earlier.into_iter().chain([status]).for_each(|it| known.add(it, NOW));
        (ClusterSample::new(status.clone(), &plan_with_every_step_type()), known)
    };
    let samples: Vec<_> = statuses.iter().map(sample).collect();
    let (reconciles, heal_counts) = (&Reconciles::default(), &HealCounts::default());
    let shell = &ShellPlace { host: "laptop".into(), folder: "/home/ann".into() };
    let views = samples.iter().map(|(sample, last_known)| ClusterView {
        name: &sample.status.cluster,
        is_simulated: false,
        served_by: None,
        shell,
        invalid_spec: None,
        observed: Some(sample),
        failure: None,
        is_overdue: false,
        last_known,
        reconciles,
        heal_counts,
        history: None,
    });
    page(views.collect())
}

fn list(statuses: &[Status]) -> StatusPage {
    render(None, statuses, |clusters| fleet(clusters, &[], &ShellPlace::default(), NOW))
}

fn details(status: Status) -> String {
    render(None, &[status], |clusters| cluster(&clusters[0], NOW)).document()
}

/// The words of a part, without its markup.
fn words(page: &StatusPage, id: &str) -> String {
    let (_, html) = page.parts.iter().find(|(other, _)| other == id).unwrap();
    let texts = html.split('<').filter_map(|it| Some(it.split_once('>')?.1));
    texts.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}

/// A service that runs in an image on a larger disk.
fn with_service() -> Status {
    let mut status = degraded();
    let db = crate::model::ServiceStatus { owner: Some("node01".into()), ..service(Some(ServicePhase::Started)) };
    let storage = vec![StorageOutline { volume: status.volumes[0].name.clone(), has_image: true, has_snapshots: true }];
    let outline = ServiceOutline { endpoints: Vec::new(), storage, backups: vec![status.backups[0].name.clone()] };
    status.overview.services.insert(db.name.clone(), outline);
    status.situation.experiences.insert("db".into(), crate::model::Experience::Running);
    status.overview.clock_lead = Some(3600);
    status.manager = Some(ManagerStatus { services: vec![db], ..ManagerStatus::default() });
    let snapshots =
        Some(crate::model::SnapshotStatus { count: 1, bytes: 0, last: "2026-01-04T03:00:00Z".parse().ok() });
    let path = AbsPath::new("/srv/db").unwrap();
    status.volumes[0].image = Some(ImageStatus { path, size: 1 << 30, free: Some(917 << 20), snapshots });
    status
}

#[test]
fn the_worst_cluster_is_listed_first_and_each_state_has_its_own_title_and_icon() {
    let severities = [Impact::Healthy, Impact::Stopped, Impact::AtRisk, Impact::Unknown, Impact::Down];
    let all: Vec<Status> =
        ["a", "b", "c", "d", "e"].into_iter().zip(severities).map(|(name, it)| status(name, it)).collect();
    let page = list(&all);
    let names: Vec<&str> = page.ids().iter().filter_map(|id| id.strip_prefix("cluster-")).collect();
    assert_eq!(names, ["e", "d", "c", "b", "a"]);
    assert_eq!(page.title, "1 of 5 clusters is down, and 2 more need attention · bricklayer");

    let pages: Vec<_> = all.chunks(1).map(|one| render(None, one, |it| cluster(&it[0], NOW))).collect();
    let titles: Vec<&str> = pages.iter().map(|it| it.title.as_str()).collect();
    assert_eq!(titles, ["healthy · a", "stopped · b", "at risk · c", "unknown · d", "down · e"]);
    assert_eq!(pages.iter().map(|it| it.state.icon()).collect::<std::collections::BTreeSet<_>>().len(), 5);
}

#[test]
fn a_command_names_the_machine_to_type_it_on() {
    let (own, mut status) = (NodeName::new("node02").unwrap(), degraded());
    for (node, served_by, place) in [
        (None, None, "on laptop , in the folder /home/ann"),
        (None, Some(&own), "as root on node02"),
        (Some("node01".to_owned()), Some(&own), "as root on node01"),
    ] {
        let command = Some(RemedyCommand { line: "true".into(), node });
        status.situation.action = Some(Remedy { advice: "try".into(), command });
        let page = render(None, &[status.clone()], |it| cluster(&ClusterView { served_by, ..it[0] }, NOW));
        assert!(words(&page, "summary").contains(&format!("try true Copy Type it {place}")), "{page:?}");
    }
}

#[test]
fn a_service_has_its_own_free_space_and_times_by_the_clock_of_the_page() {
    let page = render(None, &[with_service()], |it| cluster(&it[0], NOW));
    let row = "db running none node01 917 MiB of 1.0 GiB Jan 3, 23:00 Jan 4, 02:00";
    assert!(words(&page, "services").ends_with(row), "{}", words(&page, "services"));
}

#[test]
fn an_unknown_value_has_the_last_known_one_and_is_never_absent() {
    let mut dark = with_service();
    (dark.volumes[0].image, dark.nodes[0].reachable) = (None, false);
    dark.situation.experiences.clear();
    dark.manager.as_mut().unwrap().services = vec![service(None)];
    let backup = &mut dark.backups[0];
    (backup.ok, backup.checked, backup.last_backup, backup.verified) = (None, None, None, None);
    let page = |earlier| render(earlier, &[dark.clone()], |it| cluster(&it[0], NOW));
    assert!(words(&page(None), "services").ends_with("db unknown none unknown unknown unknown unknown"));
    assert!(
        words(&page(None), "backups")
            .ends_with("unknown Last backup: unknown. Last test restore: unknown. Archive lag: 4 s.")
    );
    let row = "unknown node01, Jan 1, 00:00 unknown 917 MiB of 1.0 GiB, Jan 1, 00:00 unknown last known: Jan 3, 23:00 \
               unknown last known: Jan 4, 02:00";
    let earlier = with_service();
    assert!(words(&page(Some(&earlier)), "services").ends_with(row));
}

#[test]
fn an_overdue_or_failed_check_is_not_healthy() {
    let mut healthy = with_service();
    healthy.situation.severity = Impact::Healthy;
    let overdue = render(None, &[healthy.clone()], |it| cluster(&ClusterView { is_overdue: true, ..it[0] }, NOW));
    let failure = Some("no space left");
    let failed = render(None, &[healthy], |it| cluster(&ClusterView { observed: None, failure, ..it[0] }, NOW));
    for page in [&overdue, &failed] {
        assert_eq!(page.title, "unknown · cluster01");
        assert!(words(page, "services").contains("db unknown none unknown node01"));
    }
    assert!(words(&failed, "summary").contains("the last check has failed: no space left"));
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
    status.situation.effect = "<xmp> `<xmp>`".into();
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
    let before = list(&[status("a", Impact::AtRisk), status("b", Impact::AtRisk)]);
    let event = |page: &StatusPage| -> Value {
        serde_json::from_str(page.event_since(&before).strip_prefix("data: ").unwrap()).unwrap()
    };
    assert_eq!((&event(&before)["parts"], &event(&before)["order"]), (&json!({}), &Value::Null));
    let event = event(&list(&[status("a", Impact::Healthy), status("b", Impact::AtRisk)]));
    assert!(event["parts"]["cluster-a"].is_string() && event["parts"]["cluster-b"].is_null(), "{event}");
    assert_eq!(
        event["order"],
        json!(["offline", "summary", "group-AtRisk", "cluster-b", "group-Healthy", "cluster-a"])
    );
}
