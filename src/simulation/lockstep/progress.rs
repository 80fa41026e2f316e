//! Checks that users see the progress of a resync, and that only a resync without progress reaches a default limit.

use super::faults::{outdate_standby, roles};
use super::*;
use crate::run::deadline::TimeLimit;
use crate::view::metrics::{self, ClusterMetrics, ClusterSample, Metrics};

/// Much less than the resync takes.
const LIMIT: Duration = Duration::from_secs(15);

fn resyncing() -> (Spec, Simulated) {
    let (spec, sim) = deployed();
    outdate_standby(&sim);
    sim.world().advance(10_000);
    (spec, sim)
}

fn run(sim: &Simulated, spec: &Spec, request: Option<Request>, limit: TimeLimit) -> Report {
    let options = ApplyOptions { spec, allow: &Allow::all(), owner: "first", limit: LIMIT, request, approval: None };
    with_paused_clock(harness::apply_within(&RecordingTransport::new(sim, spec), &options, limit, |_| ())).unwrap()
}

#[test]
fn status_and_metrics_predict_the_end_of_the_phase() {
    let (spec, sim) = resyncing();
    let resync = |status: &Status| status.volumes[0].resync().cloned();
    let mut during = status(&sim, &spec);
    assert!(during.because.contains(&resync(&during).unwrap().to_string()), "{:?}", during.because);
    let phase = resync(&during).unwrap().phase.unwrap();
    let (percent, left) = (phase.percent.unwrap(), phase.seconds_left.unwrap());

    during.volumes[0].lockstep.as_mut().unwrap().resync.as_mut().unwrap().full_because = Some("\"new\"".to_owned());
    let sample = ClusterSample::new(during, &plan(&sim, &spec, None));
    let clusters = vec![ClusterMetrics { cluster: &spec.cluster, observed: Some(&sample), reconciles: None }];
    let text = metrics::text(&Metrics { clusters, ..Metrics::default() });
    for (name, end) in [
        ("info", r#"phase="healing",full_because="\"new\""} 1"#.to_owned()),
        ("phase_progress_ratio", format!("}} {}", f64::from(percent) / 100.0)),
        ("phase_remaining_seconds", format!("}} {left}")),
    ] {
        let name = format!("bricklayer_volume_resync_{name}{{");
        assert!(text.lines().any(|line| line.starts_with(&name) && line.ends_with(&end)), "{text}");
    }

    sim.world().advance(left * 700);
    assert!(resync(&status(&sim, &spec)).unwrap().phase.unwrap().percent > Some(percent));
    sim.world().advance(left * 600);
    assert_eq!(resync(&status(&sim, &spec)), None);
}

#[test]
fn a_resync_that_makes_progress_ends_a_run_only_at_a_fixed_limit() {
    let standby = node(roles(&deployed().1).1);
    for request in [None, Some(Request::Resume(standby)), Some(Request::Heal(node("data00")))] {
        let (spec, sim) = resyncing();
        let fixed = run(&sim, &spec, request.clone(), TimeLimit::Fixed(LIMIT));
        assert_eq!((fixed.verdict, fixed.left.resyncs().count()), (Verdict::Unfinished, 1), "{request:?}");
        let extended = run(&sim, &spec, request, TimeLimit::SinceProgress(LIMIT));
        assert_eq!(extended.verdict, Verdict::UpToDate, "{}", describe(&extended.left));
        assert!(extended.took > LIMIT);
    }
}

#[test]
fn a_resync_that_stops_making_progress_ends_the_run() {
    let (spec, sim) = resyncing();
    sim.world().left_behind.insert("data00".to_owned(), 500);
    let Report { verdict, took, .. } = run(&sim, &spec, None, TimeLimit::SinceProgress(LIMIT));
    assert_eq!(verdict, Verdict::Unfinished);
    assert!((2 * LIMIT..5 * LIMIT).contains(&took), "{took:?}");
}
