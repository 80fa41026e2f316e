//! Runs scenarios, each a spec with the initial state of its cluster, and compares the results of different runs.

mod lasting_effects;
mod pacemaker_scenarios;
mod shared_results;
mod single_faults;

use std::collections::BTreeSet;
use std::fmt::Write;
use std::sync::Mutex;
use std::time::Duration;

use tokio::time::sleep;

use super::comparison::{self, NormalizedState, diff, normalize};
use super::harness::{ApplyOptions, Interference, RecordingTransport, WorldClock, apply, with_paused_clock};
use super::seeds::Rng;
use super::{cluster_gen, command_safety, spec_gen};
use crate::desired::{Hosts, Spec, VolumeState};
use crate::model::{Allow, Approval, Command, Effect, Facts, Intent, Plan, Report, Risk, RunEvent, Verdict};
use crate::plan;
use crate::run::observe::observe;
use crate::transport::simulated::{Fault, Node, Schedule, Simulated, TraceEntry, World};
use lasting_effects::LastingEffects;
pub use pacemaker_scenarios::NewCluster;
pub(super) use shared_results::SharedResults;
pub use single_faults::SingleFault;

/// The most `apply` runs with injected faults that a test makes before its final, fault-free run.
const FAULTY_RUNS_MAX: usize = 300;

/// The time limit of a simulated `apply` run. It equals the command's default.
const LIMIT: Duration = Duration::from_secs(600);
/// The time limit of a run that must end by itself although some of its steps can never succeed. It is longer than an
/// installation, a restart, a heal and the outage of a node take.
const INTERFERENCE_LIMIT: Duration = Duration::from_secs(150);

/// A simulation test case: a spec, the initial state of its cluster, and the risks that `apply` may take.
pub struct Scenario {
    spec: Spec,
    world: World,
    allow: Allow,
    /// The time limit of each simulated `apply` run.
    limit: Duration,
}

/// The outcome, final cluster state and commands of a simulated `apply` run, for comparison with other runs.
pub struct RunSummary {
    verdict: Verdict,
    state: NormalizedState,
    risky_changes: BTreeSet<(Risk, String)>,
    /// The number of changing commands, without those for leases.
    pub change_count: usize,
    transcript: String,
}

/// A run without faults, with the commands into which other runs can inject faults.
pub struct UndisturbedRun {
    pub summary: RunSummary,
    /// Whether each command reads or changes the cluster, in order.
    effects: Vec<Effect>,
    pub queries: BTreeSet<Command>,
}

impl Scenario {
    pub fn random(seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        let spec = spec_gen::spec(&mut rng);
        let world = cluster_gen::world(&mut rng, &spec);
        let allow = match rng.below(10) {
            0..3 => Allow::default(),
            3 => Allow([Risk::Disruptive].into()),
            _ => Allow::all(),
        };
        Self { spec, world, allow, limit: LIMIT }
    }

    /// A random test scenario whose cluster was set up and then damaged by many faults.
    pub fn damaged(seed: u64) -> Self {
        let mut rng = Rng::new(seed ^ 0x3017);
        let is_suitable: fn(&Spec) -> bool = match seed % 3 {
            0 => |spec| spec.hosts == Hosts::Managed && spec.volumes.values().any(spec_gen::may_have_grown),
            1 => |spec| spec.volumes.values().any(|v| v.replica.is_some() && spec_gen::may_have_grown(v)),
            _ => |spec| spec.volumes.values().any(|v| v.state != VolumeState::Started),
        };
        let spec =
            std::iter::repeat_with(|| spec_gen::spec(&mut rng)).find(is_suitable).expect("the iterator is endless");
        let world = cluster_gen::damaged(&mut rng, &spec);
        Self { spec, world, allow: Allow::all(), limit: LIMIT }
    }

    /// A random test scenario with one or two blank machines and one volume.
    pub fn small(seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        loop {
            let spec = spec_gen::spec(&mut rng);
            if spec.nodes.len() <= 2 && spec.volumes.len() == 1 {
                return Self { world: cluster_gen::blank([&spec]), spec, allow: Allow::all(), limit: LIMIT };
            }
        }
    }

    fn options<'a>(&'a self, owner: &'a str) -> ApplyOptions<'a> {
        ApplyOptions { spec: &self.spec, allow: &self.allow, owner, limit: self.limit, request: None, approval: None }
    }

    /// A new simulated cluster in the initial state.
    fn simulate(&self) -> Simulated {
        Simulated::new(self.world.clone()).follow_time().taking_time()
    }

    /// Applies the spec without random faults. If nodes or links were down from the start, it then repairs them and
    /// applies the spec again.
    pub async fn converge(&self, interference: &Interference) -> Result<RunSummary, String> {
        self.converge_on(&self.simulate(), interference).await
    }

    /// Like [`Self::converge`] without interference, but also records the commands.
    pub async fn undisturbed(&self) -> Result<UndisturbedRun, String> {
        let sim = self.simulate().traced();
        let summary = self.converge_on(&sim, &Interference::None).await?;
        let trace = sim.trace();
        let effects = trace.iter().map(|traced| traced.command.effect).collect();
        let queries = trace.into_iter().map(|t| t.command).filter(|c| c.effect == Effect::Reads).collect();
        Ok(UndisturbedRun { summary, effects, queries })
    }

    async fn converge_on(&self, sim: &Simulated, interference: &Interference) -> Result<RunSummary, String> {
        let transport = RecordingTransport::new(sim, &self.spec).with_interference(interference.clone());
        let mut report = self.apply_until_stable(&transport, interference).await?;
        let has_outage = self.world.nodes.values().any(|node| !node.is_on()) || !self.world.cuts.is_empty();
        if has_outage {
            // Fencing that is still in progress would switch the node off again.
            let mut seconds = 0..60;
            while simulator::has_pending_fencing(&sim.world()) && seconds.next().is_some() {
                sleep(Duration::from_secs(1)).await;
            }
            sim.world().restore();
            sleep(Duration::from_secs(1)).await;
            report = self.apply_until_stable(&transport, interference).await?;
        }
        self.summarize(&transport, report.verdict)
    }

    /// Summarizes a simulated `apply` run. Fails if files were lost or bricklayer did something unsafe.
    fn summarize(&self, transport: &RecordingTransport<'_>, verdict: Verdict) -> Result<RunSummary, String> {
        let log = transport.log();
        let summary = RunSummary {
            verdict,
            state: normalize(&transport.sim.world(), &self.spec),
            risky_changes: log.risky_changes(),
            change_count: log.changes.len(),
            transcript: log.transcript(),
        };
        let counts = command_safety::file_counts(&transport.sim.world());
        let has_fewer = |(path, files): &(String, u64)| counts.get(path).copied().unwrap_or(0) < *files;
        match command_safety::file_counts(&self.world).into_iter().find(has_fewer) {
            Some((path, files)) => {
                Err(self.failure(&format!("{path} had {files} files and has fewer now"), &summary.transcript))
            }
            None if !log.violations.is_empty() => Err(self.failure(&log.violations.join("\n"), &summary.transcript)),
            None => Ok(summary),
        }
    }

    /// Applies the spec twice. The second time must not change anything, unless a link has come back that the last
    /// observation of the first run could not use. Then the check starts again.
    async fn apply_until_stable(
        &self,
        transport: &RecordingTransport<'_>,
        interference: &Interference,
    ) -> Result<Report, String> {
        let fail = |message: &str| Err(self.failure(message, &transport.log().transcript()));
        let mut observed_cuts = BTreeSet::new();
        let on_event = |event| {
            if matches!(event, RunEvent::Observing) {
                observed_cuts.clone_from(&transport.sim.world().cuts);
            }
        };
        let report = self.apply_once(transport, on_event).await?;
        if *interference == Interference::None {
            let problems = transport.log().problems();
            if !problems.is_empty() {
                return fail(&format!("some commands failed, were useless or were unsafe:\n{}", problems.join("\n")));
            }
        }
        if !matches!(report.verdict, Verdict::UpToDate | Verdict::Blocked) {
            return fail(&format!("the verdict is {:?}\n{}", report.verdict, format_plan(&report.left)));
        }
        let counts = transport.log().counts();
        let second = self.apply_once(transport, |_| ()).await?;
        if observed_cuts != transport.sim.world().cuts {
            return Box::pin(self.apply_until_stable(transport, interference)).await;
        }
        if counts != transport.log().counts() {
            return fail("the second apply changed something or took a lease");
        }
        if report.left.steps.len() != second.left.steps.len() {
            return fail(&format!(
                "the second apply left other steps\n{}\nthan the first\n{}",
                format_plan(&second.left),
                format_plan(&report.left)
            ));
        }
        Ok(report)
    }

    /// Applies the spec while a command is rejected or a reply is garbled. The operator must not run steps that depend
    /// on it, and must not wait for them.
    pub async fn apply_with_interference(&self, interference: &Interference) -> Result<RunSummary, String> {
        let sim = self.simulate();
        // Heal all files in the first crawl. If the command that starts another one is rejected, the next crawl comes
        // only after the end of this run.
        sim.world().left_behind.clear();
        let transport = RecordingTransport::new(&sim, &self.spec).with_interference(interference.clone());
        let options = ApplyOptions { limit: INTERFERENCE_LIMIT, ..self.options("with interference") };
        let report = apply(&transport, &options, |_| ()).await.ok_or("the operator crashed without a fault")?;
        let fail = |message: &str| {
            Err(self.failure(&format!("{message}\nwith {interference:?}"), &transport.log().transcript()))
        };
        let problems = transport.log().problems();
        if !problems.is_empty() {
            return fail(&format!("some commands failed, were useless or were unsafe:\n{}", problems.join("\n")));
        }
        // While a state is unknown, the operator may still wait for something that happens by itself.
        let is_state_unknown = matches!(interference, Interference::GarbleReplies(_));
        if report.left.ready().next().is_some() || (report.left.can_proceed() && !is_state_unknown) {
            return fail(&format!(
                "the run ended with the verdict {:?}, but some steps were not blocked\n{}",
                report.verdict,
                format_plan(&report.left)
            ));
        }
        self.summarize(&transport, report.verdict)
    }

    /// Checks that a failure blocks only dependent steps: applies once with a random change rejected, and once with the
    /// replies to a random query garbled.
    pub async fn blocks_only_dependent_steps(&self, seed: u64, undisturbed: &UndisturbedRun) -> Result<(), String> {
        let mut rng = Rng::new(seed ^ 0x44);
        if undisturbed.summary.change_count > 0 {
            let rejected = rng.below(undisturbed.summary.change_count);
            _ = self.apply_with_interference(&Interference::RejectNth(rejected)).await?;
        }
        let queries: Vec<&Command> = undisturbed.queries.iter().collect();
        let query = queries.get(rng.below(queries.len()));
        if let Some(query) = query {
            _ = self.apply_with_interference(&Interference::GarbleReplies((*query).clone())).await?;
        }
        Ok(())
    }

    async fn apply_once(
        &self,
        transport: &RecordingTransport<'_>,
        on_event: impl FnMut(RunEvent),
    ) -> Result<Report, String> {
        apply(transport, &self.options("alone"), on_event)
            .await
            .ok_or_else(|| "the operator crashed without a fault".to_owned())
    }

    /// Applies the spec again and again until `until` commands have run with faults, and then once without faults.
    /// `watch` gets the cluster before each batch of commands.
    async fn apply_with_faults(
        &self,
        schedule: Schedule,
        until: u64,
        watch: impl Fn(&World) + Sync,
    ) -> Result<RunSummary, String> {
        let sim = self.simulate().with_faults(schedule.until(until));
        let watch = || watch(&sim.world());
        let transport = RecordingTransport::new(&sim, &self.spec).before_each_batch(&watch);
        for attempt in 0..FAULTY_RUNS_MAX {
            if apply(&transport, &self.options(&format!("attempt {attempt}")), |_| ()).await.is_none() {
                sim.restart();
            } else if sim.commands() >= until {
                break;
            }
            sleep(Duration::from_secs(1)).await;
        }
        sim.end_faults();
        sleep(Duration::from_secs(1)).await;
        let last = apply(&transport, &self.options("the last"), |_| ()).await;
        let report = last.ok_or_else(|| "the operator crashed without a fault".to_owned())?;
        self.summarize(&transport, report.verdict).map_err(|message| message + &format_plan(&report.left))
    }

    pub async fn converges_after_random_faults(&self, seed: u64, undisturbed: &RunSummary) -> Result<(), String> {
        let mut rng = Rng::new(seed ^ 0xbad);
        let faults_per_mille = [20, 60, 150, 300][rng.below(4)];
        let until = 20 + rng.below(120) as u64;
        let effects = Mutex::new(LastingEffects::default());
        let effects = || effects.lock().expect("no thread panics while it holds the lock");
        let watch = |world: &World| effects().update(&self.spec, &self.world, world);
        let summary = self.apply_with_faults(Schedule::seeded(seed, faults_per_mille), until, watch).await?;
        if self.has_separate_pools() {
            return Ok(());
        }
        let initial_states = effects().initial_states(&self.world);
        let mut result = Err("there is no run to compare with".to_owned());
        for world in initial_states {
            result = match world {
                None => self.expect_same_result(undisturbed, &summary),
                Some(world) => self.expect_same_result(&self.undisturbed_from(world, undisturbed).await?, &summary),
            };
            if result.is_ok() {
                break;
            }
        }
        result
    }

    /// The result of a run without faults whose cluster changes to `world` at some point of the `original` run.
    async fn undisturbed_from(&self, world: World, original: &RunSummary) -> Result<RunSummary, String> {
        let changed = Self { world, spec: self.spec.clone(), allow: self.allow.clone(), limit: self.limit };
        let mut summary = changed.converge(&Interference::None).await?;
        summary.risky_changes.extend(original.risky_changes.iter().cloned());
        Ok(summary)
    }

    /// Whether the cluster starts with two trusted pools in use that do not know each other. It is unclear which one
    /// the spec means. The operator may choose the other one while a node is down, so the results of runs are not
    /// compared.
    fn has_separate_pools(&self) -> bool {
        let is_used = |node: &&Node| !node.glusterd.volumes.is_empty() || !node.glusterd.peers.is_empty();
        let are_strangers = |a: &Node, b: &Node| {
            a.glusterd.uuid != b.glusterd.uuid && a.glusterd.peers.iter().all(|peer| peer.uuid != b.glusterd.uuid)
        };
        let nodes = || self.world.nodes.values().filter(is_used);
        nodes().any(|a| nodes().any(|b| are_strangers(a, b)))
    }

    /// Checks that an `apply` run ended like the fault-free one, without additional or disallowed risky changes.
    pub fn expect_same_result(&self, undisturbed: &RunSummary, run: &RunSummary) -> Result<(), String> {
        let additional_risks: Vec<_> = run.risky_changes.difference(&undisturbed.risky_changes).collect();
        let fail = |message: &str| Err(self.failure(message, &run.transcript));
        if undisturbed.verdict != run.verdict {
            return fail(&format!("the verdict is {:?}, not {:?}", run.verdict, undisturbed.verdict));
        }
        if undisturbed.state != run.state {
            return fail(&format!("the clusters differ:\n{}", diff(&undisturbed.state, &run.state)));
        }
        if let Some((risk, change)) = additional_risks.first() {
            return fail(&format!("the undisturbed run does not make this {risk} change: {change}"));
        }
        let not_allowed = run.risky_changes.iter().find(|(risk, _)| !self.allow.permits(*risk));
        not_allowed.map_or(Ok(()), |(risk, change)| fail(&format!("this {risk} change was not allowed: {change}")))
    }

    /// Checks two concurrent `apply` runs, of which the second may crash: their changes never overlap, and the result
    /// equals that of a single run.
    pub async fn converges_with_a_second_operator(&self, seed: u64, alone: &RunSummary) -> Result<(), String> {
        let mut rng = Rng::new(seed ^ 2);
        let sim = self.simulate();
        let schedule = if rng.chance(50) {
            Schedule::none().and(rng.below(60) as u64, Fault::CrashAfter)
        } else {
            Schedule::none()
        };
        let second_sim = sim.second(schedule);
        let first_transport = RecordingTransport::new(&sim, &self.spec);
        let second_transport = RecordingTransport::new(&second_sim, &self.spec);
        let delay = Duration::from_millis(rng.below(3000) as u64);
        let second = async {
            sleep(delay).await;
            apply(&second_transport, &self.options("second"), |_| ()).await
        };
        let first_options = self.options("first");
        let (first, _) = tokio::join!(apply(&first_transport, &first_options, |_| ()), second);
        let overlap = first_transport.log().changes.iter().find_map(|a| {
            let overlaps = |b: &&super::harness::ExecutedChange| a.during.0 < b.during.1 && b.during.0 < a.during.1;
            second_transport
                .log()
                .changes
                .iter()
                .find(overlaps)
                .map(|b| format!("{}\nand\n{}", a.description, b.description))
        });
        let transcript = first_transport.log().transcript() + "and\n" + &second_transport.log().transcript();
        if let Some(changes) = overlap {
            return Err(self.failure(&format!("both operators made changes at the same time:\n{changes}"), &transcript));
        }
        if first.is_none_or(|report| !matches!(report.verdict, Verdict::UpToDate | Verdict::Blocked)) {
            return Err(self.failure("the first operator did not finish", &transcript));
        }
        sim.world().restore();
        sleep(Duration::from_secs(1)).await;
        let report = self.apply_until_stable(&first_transport, &Interference::RunTwice).await?;
        let summary = self.summarize(&first_transport, report.verdict)?;
        // The operators shared the changes, so the risky ones of the first are not compared.
        self.expect_same_result(alone, &RunSummary { risky_changes: alone.risky_changes.clone(), ..summary })
    }

    /// Checks that `apply` creates the cluster when it may run only the steps of the first plan. The machines must be
    /// blank, so that the result depends only on the spec, which many seeds share.
    pub fn first_plan_is_complete(&self) -> Result<(), String> {
        static RESULTS: SharedResults<String, Result<(), String>> = SharedResults::new();
        RESULTS.get_or_run(format!("{:?}", self.spec), || with_paused_clock(self.apply_only_first_plan()))
    }

    async fn apply_only_first_plan(&self) -> Result<(), String> {
        let sim = self.simulate();
        let intent = Intent { allow: self.allow.clone(), ..Intent::default() };
        let transport = RecordingTransport::new(&sim, &self.spec);
        let plan = observe(&self.spec, &intent, &transport, &WorldClock(&sim), &mut Facts::default()).await;
        let options = ApplyOptions { approval: Some(Approval::of(&plan)), ..self.options("approved") };
        let report = apply(&transport, &options, |_| ()).await.ok_or("the operator crashed without a fault")?;
        if report.verdict == Verdict::UpToDate {
            return Ok(());
        }
        let message = format!("the verdict is {:?}\n{}", report.verdict, format_plan(&report.left));
        Err(self.failure(&message, &transport.log().transcript()))
    }

    /// Whether planning twice from the same query results gives identical JSON and leaves the cluster unchanged.
    pub async fn plans_deterministically(&self) -> Result<bool, String> {
        let sim = self.simulate().traced();
        let intent = Intent { allow: self.allow.clone(), ..Intent::default() };
        let mut facts = Facts::default();
        let first = observe(&self.spec, &intent, &sim, &WorldClock(&sim), &mut facts).await;
        let json = |plan: &Plan| serde_json::to_string(plan).expect("a plan can be serialized");
        let second = plan::plan(&self.spec.clone(), &facts.clone(), &intent.clone());
        let has_changes = sim.trace().iter().any(|traced| traced.command.effect == Effect::Changes);
        Ok(json(&first) == json(&second) && !has_changes)
    }

    /// The commands that three `apply` runs send to a simulated cluster with random faults.
    pub async fn trace_with_faults(&self, seed: u64) -> Vec<TraceEntry> {
        let sim = self.simulate().with_faults(Schedule::seeded(seed, 100).until(80)).traced();
        let transport = RecordingTransport::new(&sim, &self.spec);
        for _ in 0..3 {
            _ = apply(&transport, &self.options("traced"), |_| ()).await;
            sim.restart();
        }
        sim.trace()
    }

    /// Adds the commands, the allowed risks and the spec to `message`. The initial state of the cluster is long, so
    /// it is included only if a single seed is replayed.
    fn failure(&self, message: &str, transcript: &str) -> String {
        let spec = serde_json::to_string(&self.spec).unwrap_or_default();
        let mut text =
            format!("{message}\nafter these commands:\n{transcript}allowed risks: {:?}\nspec: {spec}\n", self.allow.0);
        if std::env::var_os("BRICKLAYER_SEED").is_some() {
            let world = serde_json::to_string_pretty(&self.world).unwrap_or_default();
            _ = writeln!(text, "initial state of the cluster:\n{world}");
        }
        text
    }
}

/// The steps of a plan, one per line, with the reasons of blocked ones.
fn format_plan(plan: &Plan) -> String {
    plan.steps.iter().fold(String::new(), |text, step| {
        let reason = match &step.work {
            crate::model::Work::Blocked(blocked) => blocked.because.as_str(),
            _ => "",
        };
        format!("{text}  {} {:?} {reason}\n", step.id, step.state)
    })
}

/// Edits a spec several times and applies it after each edit. The cluster must be the same as if only the last spec had
/// been applied to blank machines.
pub async fn edits_lead_to_the_same_cluster(seed: u64) -> Result<(), String> {
    let mut rng = Rng::new(seed);
    let mut specs = vec![spec_gen::spec(&mut rng)];
    for _ in 0..=rng.below(3) {
        let next = spec_gen::edited(&mut rng, &specs[specs.len() - 1]);
        specs.push(next);
    }
    let world = cluster_gen::blank(&specs);
    let scenario = |spec: &Spec, world: &World| Scenario {
        spec: spec.clone(),
        world: world.clone(),
        allow: Allow::all(),
        limit: LIMIT,
    };
    let last = specs[specs.len() - 1].clone();
    let last_only = scenario(&last, &world);
    let sim = last_only.simulate();
    _ = last_only.apply_until_stable(&RecordingTransport::new(&sim, &last), &Interference::None).await?;
    let expected = comparison::normalize_configured(&sim.world(), &last);
    let sim = last_only.simulate();
    for spec in &specs {
        let edit = scenario(spec, &world);
        let report = edit.apply_until_stable(&RecordingTransport::new(&sim, spec), &Interference::None).await?;
        if report.verdict != Verdict::UpToDate {
            return Err(edit.failure(&format!("an edit cannot be applied:\n{}", format_plan(&report.left)), ""));
        }
    }
    let actual = comparison::normalize_configured(&sim.world(), &last);
    if expected == actual { Ok(()) } else { Err(last_only.failure(&diff(&expected, &actual), "")) }
}
