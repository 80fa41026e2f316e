//! Tests the loop of `watch` with fake clusters and paused time.

use std::cell::RefCell;
use std::fs;
use std::rc::Rc;

use tempfile::TempDir;
use tokio::sync::mpsc;
use tokio::time::{advance, sleep, timeout};

use super::*;
use crate::desired::Spec;
use crate::model::{
    ClusterName, History, NodeName, Place, Plan, PlannedStep, Report, Request, RunEvent, SpecArguments, Status, Step,
    StepState, Subject, SubjectKind, Verb, Verdict, Work,
};
use crate::run::cluster::{ApplyRun, Cluster};
use crate::spec;
use crate::tools::gluster;

const INTERVAL: Duration = Duration::from_secs(30);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const PARALLEL: NonZeroUsize = NonZeroUsize::new(8).unwrap();

/// The behavior of the fake clusters, and what `watch` did with them.
#[derive(Default)]
struct FakeClusters {
    tick_duration: Duration,
    /// The result of every reconcile of each fake cluster. The default is [`Verdict::UpToDate`].
    verdicts: BTreeMap<String, Verdict>,
    /// The fake clusters with an unreachable node. Reconciling them takes [`CONNECT_TIMEOUT`].
    unreachable: Vec<String>,
    /// The fake clusters that differ from their spec until the next reconcile.
    drifted: Vec<String>,
    /// The start time of each reconcile, by cluster.
    ticks: BTreeMap<String, Vec<Instant>>,
    running: Vec<String>,
    max_running: usize,
    dry_runs: usize,
    opened: usize,
    closed: usize,
}

impl FakeClusters {
    fn tick_count(&self, cluster: &str) -> usize {
        self.ticks.get(cluster).map_or(0, Vec::len)
    }
}

struct FakeCluster {
    spec: Spec,
    clusters: Rc<RefCell<FakeClusters>>,
}

impl Cluster for FakeCluster {
    fn name(&self) -> &ClusterName {
        &self.spec.cluster
    }
    fn label(&self) -> Option<&'static str> {
        None
    }
    fn spec(&self) -> &Spec {
        &self.spec
    }
    fn arguments(&self) -> &SpecArguments {
        panic!("`watch` suggests no commands")
    }
    fn state_folder(&self) -> &Path {
        panic!("`watch` runs no procedures")
    }
    fn replace_spec(&mut self, spec: Spec) -> LocalBoxFuture<'_, Result<(), String>> {
        self.spec = spec;
        Box::pin(async { Ok(()) })
    }
    fn request(&mut self, _: Request) {
        panic!("`watch` makes no requests")
    }
    fn plan<'a>(&'a mut self, _: &'a Allow) -> LocalBoxFuture<'a, Plan> {
        self.clusters.borrow_mut().dry_runs += 1;
        Box::pin(async { plan(self.name().as_str(), true) })
    }
    fn apply<'a>(&'a mut self, mut run: ApplyRun<'a>) -> LocalBoxFuture<'a, Result<Report, String>> {
        Box::pin(async move {
            let name = self.name().to_string();
            let left = plan(&name, self.clusters.borrow().drifted.contains(&name));
            (run.events)(RunEvent::Planned(left.clone()));
            if *run.stop.borrow() {
                return Ok(Report {
                    verdict: Verdict::Unfinished,
                    done: vec![],
                    failed: vec![],
                    left,
                    took: Duration::ZERO,
                });
            }
            let (duration, verdict) = {
                let mut clusters = self.clusters.borrow_mut();
                assert!(!clusters.running.contains(&name), "two ticks of {name} run at the same time");
                clusters.running.push(name.clone());
                clusters.max_running = clusters.max_running.max(clusters.running.len());
                clusters.ticks.entry(name.clone()).or_default().push(Instant::now());
                let verdict = clusters.verdicts.get(&name).copied().unwrap_or(Verdict::UpToDate);
                clusters.drifted.retain(|other| *other != name);
                (if clusters.unreachable.contains(&name) { CONNECT_TIMEOUT } else { clusters.tick_duration }, verdict)
            };
            tokio::select! {
                () = sleep(duration) => {}
                () = stopped(&mut run.stop) => {}
            }
            self.clusters.borrow_mut().running.retain(|other| *other != name);
            let left = plan(&name, verdict != Verdict::UpToDate);
            Ok(Report { verdict, done: vec![], failed: vec![], left, took: duration })
        })
    }
    fn status(&mut self) -> LocalBoxFuture<'_, Status> {
        panic!("`watch` takes the status from the last plan")
    }
    fn take_status(&mut self) -> Status {
        let name = self.name().to_string();
        let mut status = crate::view::status::tests::degraded();
        status.nodes[1].reachable = !self.clusters.borrow().unreachable.contains(&name);
        Status { cluster: self.name().clone(), ..status }
    }
    fn history(&mut self) -> LocalBoxFuture<'_, History> {
        panic!("only the status page needs the history")
    }
    fn close(&mut self) -> LocalBoxFuture<'_, ()> {
        self.clusters.borrow_mut().closed += 1;
        Box::pin(async {})
    }
}

fn plan(cluster: &str, has_step: bool) -> Plan {
    let step = Step::run(
        &Subject::new(SubjectKind::Volume, "v"),
        Verb::Start,
        "start volume v",
        Place::On(NodeName::new("n1").unwrap()),
        gluster::start("v", false),
    );
    let steps = has_step.then_some(PlannedStep { step, state: StepState::Ready }).into_iter().collect();
    Plan { cluster: ClusterName::new(cluster).unwrap(), steps, findings: vec![] }
}

struct TestTriggers(mpsc::UnboundedReceiver<Trigger>);

impl Triggers for TestTriggers {
    async fn next(&mut self) -> Trigger {
        match self.0.recv().await {
            Some(trigger) => trigger,
            None => std::future::pending().await,
        }
    }
}

/// A watched folder, which a test can change.
struct WatchedFolder {
    folder: TempDir,
    clusters: Rc<RefCell<FakeClusters>>,
    triggers: mpsc::UnboundedSender<Trigger>,
}

impl WatchedFolder {
    fn write(&self, file: &str, text: &str) {
        fs::write(self.folder.path().join(file), text).unwrap();
        self.triggers.send(Trigger::Files).unwrap();
    }
    fn remove(&self, file: &str) {
        fs::remove_file(self.folder.path().join(file)).unwrap();
        self.triggers.send(Trigger::Files).unwrap();
    }
    fn tick_count(&self, cluster: &str) -> usize {
        self.clusters.borrow().tick_count(cluster)
    }
}

/// Watches a folder with a spec for each of `names` while `test` runs. Returns what `watch` did with the clusters.
async fn watch_during(
    names: &[&str],
    dry_run: bool,
    clusters: FakeClusters,
    test: impl AsyncFnOnce(&WatchedFolder),
) -> FakeClusters {
    let (folder, clusters) = (tempfile::tempdir().unwrap(), Rc::new(RefCell::new(clusters)));
    for name in names {
        fs::write(folder.path().join(format!("{name}.yaml")), spec::three_nodes(name)).unwrap();
    }
    let (triggers, receiver) = mpsc::unbounded_channel();
    let (stop, stopped) = watch::channel(false);
    let settings = WatchSettings {
        interval: INTERVAL,
        allow: Allow::default(),
        dry_run,
        timeout: Duration::from_secs(600),
        parallel: PARALLEL,
        seed: 1,
        now: || Timestamp::UNIX_EPOCH,
        has_page: false,
        shell: ShellPlace::default(),
        on_change: None,
        on_incident: None,
        on_node: None,
    };
    let open = |_: &Path, spec| -> Result<Box<dyn Cluster>, String> {
        clusters.borrow_mut().opened += 1;
        Ok(Box::new(FakeCluster { spec, clusters: Rc::clone(&clusters) }))
    };
    let watched = WatchedFolder { folder, clusters: Rc::clone(&clusters), triggers };
    let mut receiver = TestTriggers(receiver);
    let mut requests = Requests::none();
    let watching = run(watched.folder.path(), &settings, &open, &mut receiver, &mut requests, stopped);
    let testing = async {
        test(&watched).await;
        stop.send_replace(true);
    };
    let (result, ()) = tokio::join!(timeout(INTERVAL * 1000, watching), testing);
    result.expect("watch returns when it is stopped").unwrap();
    drop(watched);
    Rc::into_inner(clusters).unwrap().into_inner()
}

/// Advances the time in small steps, so that everything that is due in between can run.
async fn advance_by(time: Duration) {
    let step = Duration::from_millis(100);
    for _ in 0..time.as_millis() / step.as_millis() {
        advance(step).await;
        for _ in 0..5 {
            tokio::task::yield_now().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn every_cluster_is_checked_at_the_start_and_then_every_interval_with_the_same_worker() {
    let clusters =
        watch_during(&["a", "b"], false, FakeClusters::default(), async |_| advance_by(INTERVAL * 10).await).await;
    for cluster in ["a", "b"] {
        assert!((10..=12).contains(&clusters.tick_count(cluster)), "{}", clusters.tick_count(cluster));
        let ticks = &clusters.ticks[cluster];
        assert!(ticks.windows(2).all(|pair| pair[1] - pair[0] <= INTERVAL), "{ticks:?}");
    }
    assert_eq!((clusters.opened, clusters.closed), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn a_changed_spec_ends_the_running_tick_and_starts_a_new_one_immediately() {
    let tick_duration = Duration::from_secs(600);
    watch_during(&["a"], false, FakeClusters { tick_duration, ..FakeClusters::default() }, async |folder| {
        advance_by(INTERVAL).await;
        assert_eq!(folder.tick_count("a"), 1);
        folder.write("a.yaml", &(spec::three_nodes("a") + "# changed\n"));
        advance_by(Duration::from_millis(200)).await;
        assert_eq!(folder.tick_count("a"), 2);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn many_triggers_during_a_tick_cause_only_one_more_tick() {
    let tick_duration = Duration::from_secs(5);
    watch_during(&["a"], false, FakeClusters { tick_duration, ..FakeClusters::default() }, async |folder| {
        advance_by(Duration::from_secs(1)).await;
        for _ in 0..20 {
            folder.triggers.send(Trigger::Reload).unwrap();
            advance_by(Duration::from_millis(100)).await;
        }
        advance_by(Duration::from_secs(20)).await;
        assert_eq!(folder.tick_count("a"), 2);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn the_clusters_of_a_folder_run_in_parallel_up_to_a_limit() {
    let names: Vec<String> = (0..20).map(|index| format!("c{index}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let tick_duration = Duration::from_secs(1);
    let clusters = FakeClusters { tick_duration, ..FakeClusters::default() };
    let clusters = watch_during(&names, false, clusters, async |_| advance_by(tick_duration * 5).await).await;
    assert_eq!(clusters.max_running, PARALLEL.get());
    assert!(names.iter().all(|name| clusters.tick_count(name) == 1));
}

#[tokio::test(start_paused = true)]
async fn the_limit_also_applies_to_changes_that_take_long() {
    let drifted: Vec<String> = (0..20).map(|index| format!("c{index}")).collect();
    let names: Vec<&str> = drifted.iter().map(String::as_str).collect();
    let clusters = FakeClusters { tick_duration: INTERVAL * 2, drifted: drifted.clone(), ..FakeClusters::default() };
    watch_during(&names, false, clusters, async |folder| {
        advance_by(INTERVAL).await;
        assert_eq!(folder.clusters.borrow().max_running, PARALLEL.get());
        advance_by(INTERVAL * 7).await;
        assert!(folder.clusters.borrow().drifted.is_empty());
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn fifty_unreachable_clusters_delay_no_other() {
    let all: Vec<String> = (10..80).map(|index| format!("c{index}")).collect();
    let names: Vec<&str> = all.iter().map(String::as_str).collect();
    let clusters = FakeClusters { unreachable: all[..50].to_vec(), ..FakeClusters::default() };
    let start = Instant::now();
    let clusters = watch_during(&names, false, clusters, async |_| sleep(INTERVAL * 10).await).await;
    for ticks in all[50..].iter().map(|name| &clusters.ticks[name]) {
        assert!(ticks.len() >= 10 && ticks[0] - start < CONNECT_TIMEOUT, "{ticks:?}");
        assert!(ticks.windows(2).all(|pair| pair[1] - pair[0] <= INTERVAL), "{ticks:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_spec_is_watched_and_a_removed_one_no_longer_is() {
    let clusters = watch_during(&["a"], false, FakeClusters::default(), async |folder| {
        advance_by(Duration::from_secs(1)).await;
        folder.write("b.yaml", &spec::three_nodes("b"));
        folder.remove("a.yaml");
        advance_by(INTERVAL * 4).await;
        assert_eq!(folder.clusters.borrow().closed, 1);
    })
    .await;
    assert!(clusters.tick_count("a") == 1 && clusters.tick_count("b") >= 4);
}

#[tokio::test(start_paused = true)]
async fn removing_a_spec_ends_its_running_tick_and_the_spec_can_be_added_again() {
    let tick_duration = Duration::from_secs(600);
    watch_during(&["a"], false, FakeClusters { tick_duration, ..FakeClusters::default() }, async |folder| {
        advance_by(Duration::from_secs(1)).await;
        folder.remove("a.yaml");
        advance_by(Duration::from_secs(1)).await;
        assert!(folder.clusters.borrow().running.is_empty() && folder.clusters.borrow().closed == 1);
        folder.write("a.yaml", &spec::three_nodes("a"));
        advance_by(Duration::from_secs(1)).await;
        assert_eq!(folder.tick_count("a"), 2);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn while_a_spec_is_invalid_its_last_valid_version_remains_in_use() {
    let clusters = watch_during(&["a"], false, FakeClusters::default(), async |folder| {
        advance_by(Duration::from_secs(1)).await;
        folder.write("a.yaml", "cluster: [\n");
        advance_by(INTERVAL * 3).await;
    })
    .await;
    assert!(clusters.tick_count("a") >= 4 && clusters.opened == 1 && clusters.closed == 1);
}

#[tokio::test(start_paused = true)]
async fn a_second_spec_for_the_same_cluster_is_not_used() {
    watch_during(&["a"], false, FakeClusters::default(), async |folder| {
        folder.write("b.yaml", &spec::three_nodes("a"));
        advance_by(INTERVAL * 2).await;
        assert_eq!(folder.clusters.borrow().opened, 1);
        folder.remove("a.yaml");
        advance_by(INTERVAL * 2).await;
        assert_eq!((folder.clusters.borrow().opened, folder.clusters.borrow().closed), (2, 1));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn pauses_after_failures_grow_only_for_the_failing_cluster_until_its_spec_changes() {
    let failing = FakeClusters { verdicts: [("a".to_owned(), Verdict::Failed)].into(), ..FakeClusters::default() };
    watch_during(&["a", "b"], false, failing, async |folder| {
        advance_by(Duration::from_secs(4000)).await;
        let ticks = folder.clusters.borrow().ticks["a"].clone();
        let pauses: Vec<Duration> = ticks.windows(2).map(|pair| pair[1] - pair[0]).collect();
        assert!(pauses[0] <= Duration::from_secs(2) && pauses[8..].iter().all(|pause| pause.as_secs() > 100));
        assert!(folder.tick_count("b") > 100);
        let before = folder.tick_count("a");
        folder.write("a.yaml", &(spec::three_nodes("a") + "# another try\n"));
        advance_by(Duration::from_secs(3)).await;
        assert!(folder.tick_count("a") >= before + 2);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_dry_run_changes_nothing() {
    let clusters = watch_during(&["a"], true, FakeClusters::default(), async |_| advance_by(INTERVAL * 3).await).await;
    assert!(clusters.dry_runs >= 3 && clusters.ticks.is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_unfinished_run_counts_as_failed_unless_only_waits_remain() {
    let mut report = Report {
        verdict: Verdict::Unfinished,
        done: vec![],
        failed: vec![],
        left: plan("a", true),
        took: Duration::ZERO,
    };
    assert_eq!(TickResult::of(&report), TickResult::Failed);
    let poll = Duration::from_secs(2);
    let wait = Step::wait(&Subject::new(SubjectKind::Volume, "v"), Verb::Heal, "volume v to heal", poll);
    assert!(matches!(wait.work, Work::Wait(_)));
    report.left.steps = vec![PlannedStep { step: wait, state: StepState::Ready }];
    assert_eq!(TickResult::of(&report), TickResult::Waiting { poll, has_progress: false });
}
