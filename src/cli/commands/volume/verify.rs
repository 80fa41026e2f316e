//! `volume verify`: starts a comparison or a repair on a node, and follows it. It has the lease only for the start.

use std::time::Duration;

use clap::Args;
use clap_complete::engine::ArgValueCandidates;

use crate::cli::change::{ChangeArgs, declined, time_limit};
use crate::cli::cluster::outcome::{print_actions, print_outcome};
use crate::cli::cluster::request::find_by_name;
use crate::cli::cluster::session::{OpenCluster, open};
use crate::cli::cluster::specs::single_spec;
use crate::cli::commands::completions;
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt, OutputFormat};
use crate::desired::sections::verify::ReadRate;
use crate::desired::{Brick, Volume};
use crate::features::verify::program;
use crate::features::verify::state::{UnrepairedFile, VerifyJob, VerifyPhase, VerifyState, comparing_node};
use crate::model::{
    AbsPath, ChangeOutcome, Next, NodeName, ReplicaDifference, ReplicaDifferenceKind, Verdict, VerifyReport,
    VolumeName, human_size,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::run::cluster::Cluster;
use crate::run::deadline::TimeLimit;
use crate::run::direct::DirectCommands;
use crate::view::json::Document;
use crate::view::{Ui, count, verification};

const POLL: Duration = Duration::from_secs(1);
const POLLS_PER_LINE: u64 = 10;

#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer volume verify data00
  bricklayer volume verify data00 --repair --from node02

Exit codes:
  0  No difference was found
  1  Error, or no result, as during a heal
  2  The replicas differ, or the command was interrupted or has timed out")]
#[command(mut_arg("timeout", time_limit("none", "Stop waiting for a comparison or repair after this time")))]
pub struct VerifyArgs {
    /// The name of the volume
    #[arg(value_name = "NAME", add = ArgValueCandidates::new(completions::volumes))]
    name: String,
    /// Do not read the contents of files, unless the last comparison read them and found differences
    #[arg(long)]
    quick: bool,
    /// The most to read from each brick per second. By default as in the spec, or `50MB`
    #[arg(long, value_name = "SIZE")]
    rate: Option<ReadRate>,
    /// Only show the last result
    #[arg(long, conflicts_with_all = ["quick", "rate", "repair"])]
    last: bool,
    /// Save all versions of the files that differ, make the replicas equal, and compare them again
    #[arg(long)]
    repair: bool,
    /// The node whose versions stay in the volume. By default the node of the volume's service
    #[arg(long, value_name = "NODE", requires = "repair", add = ArgValueCandidates::new(completions::nodes))]
    from: Option<String>,
    /// The folder for the saved versions, on that node
    #[arg(long, value_name = "FOLDER", requires = "repair", default_value = "/var/lib/bricklayer/saved")]
    save_to: String,
    #[command(flatten)]
    options: ChangeArgs,
}

pub async fn run(args: &VerifyArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let interrupt = Interrupt::listen()?;
    let file = single_spec(ui, &args.options.path)?;
    let mut cluster = open(ui, &file, global)?;
    let volumes = &cluster.spec().volumes;
    let name = find_by_name("volume", &args.name, volumes.keys())?;
    let exit = VerifyCommand { args, cluster: &cluster, name, volume: &volumes[name], interrupt }.run(ui).await;
    cluster.close().await;
    exit
}

struct VerifyCommand<'a> {
    args: &'a VerifyArgs,
    cluster: &'a OpenCluster,
    name: &'a VolumeName,
    volume: &'a Volume,
    interrupt: Interrupt,
}

impl VerifyCommand<'_> {
    async fn run(&self, ui: &mut Ui) -> Result<Exit, CliError> {
        let Self { args, cluster, name, .. } = *self;
        let node = comparing_node(self.volume);
        let node = node.ok_or_else(|| CliError::new(format!("volume {name} has no replicas to compare")))?;
        let last = self.state(node).await?;
        let repair = if args.repair { Some(self.repair_job().await?) } else { None };
        if args.options.dry_run && !args.last {
            let repair = repair.map(|(source, _)| format!("save the files that differ, and repair them from {source}"));
            let actions = repair.into_iter().chain([format!("compare the replicas of volume {name} on {node}")]);
            return print_actions(&args.options, ui, cluster, actions.collect());
        }
        let (mut saved, mut skipped, mut unreadable) = (None, None, Vec::new());
        if let Some((source, words)) = repair {
            let question = format!("Replace the files that differ with their versions on {source}?");
            if !args.options.confirm_on_terminal(ui, &question)? {
                return Ok(declined(ui));
            }
            let Some(state) = self.job(ui, &source, &words).await? else {
                return self.timed_out(ui, &format!("the repair continues on {source}"), "");
            };
            if let Some(job) = state.job {
                saved = job.saved.map(|folder| format!("{source}:{folder}"));
                (skipped, unreadable) = (job.skipped, job.unreadable);
            }
        }
        let state = if args.last {
            Some(last)
        } else {
            self.job(ui, node, &[]).await.map_err(|it| with_saved(it, saved.as_deref()))?
        };
        let Some(state) = state else {
            let saved = saved.map(|saved| format!(", and the old versions are in {saved}")).unwrap_or_default();
            return self.timed_out(ui, &format!("the comparison continues on {node}{saved}"), " --last");
        };
        let mut verification = state.result.unwrap_or(Err("does not exist")).map_err(|why| {
            CliError::new(format!("the last comparison of volume {name} {why}")).hint(format!("run {}", self.again("")))
        })?;
        // The comparison after a repair no longer finds the read errors that were repaired.
        verification.unreadable.append(&mut unreadable);
        verification.unreadable.sort();
        verification.unreadable.dedup();
        let report = VerifyReport { cluster: cluster.name().clone(), volume: name.clone(), saved, verification };
        ui.data(&match args.options.output {
            OutputFormat::Json => Document::new(&report, cluster.label()).text(),
            OutputFormat::Human => verification::report(&report, ui.data_style()),
        })?;
        if report.verification.different == 0 {
            return Ok(Exit::Success);
        }
        if !args.repair {
            skipped = self.predict_skipped(&report.verification.differences).await;
        }
        ui.hint(&self.hint(skipped.as_ref()));
        Ok(Exit::Differs)
    }

    /// The first file, if a repair without `--from` would skip all files because of read errors.
    async fn predict_skipped(&self, differences: &[ReplicaDifference]) -> Option<UnrepairedFile> {
        if differences.iter().any(|it| it.kind != ReplicaDifferenceKind::Unreadable) {
            return None;
        }
        let readers = |difference: &ReplicaDifference| difference.nodes.get(1).cloned().unwrap_or_default();
        let source = self.cluster.query(|cx| self.source(cx)).await;
        if source.is_ok_and(|(source, _)| differences.iter().flat_map(readers).any(|node| node == source.as_str())) {
            return None;
        }
        let file = differences.iter().find(|it| it.nodes.len() > 1).or_else(|| differences.first())?;
        Some(UnrepairedFile { path: file.path.clone(), readers: readers(file) })
    }

    fn hint(&self, skipped: Option<&UnrepairedFile>) -> String {
        match skipped.map(|file| (&file.path, file.readers.first())) {
            Some((path, Some(node))) => {
                let command = self.again(&format!(" --repair --from {node}"));
                format!("{node} can read all of {path}; to repair it from there, run {command}")
            }
            Some((path, None)) => format!("no node can read all of {path}; restore it from a backup"),
            None if self.args.repair => {
                "repeat the repair without `--quick`; if two replicas agree, name one of their nodes with `--from`"
                    .to_owned()
            }
            None => format!("to save all versions and make the replicas equal, run {}", self.again(" --repair")),
        }
    }

    fn timed_out(&self, ui: &mut Ui, state: &str, flags: &str) -> Result<Exit, CliError> {
        let message = format!("not finished yet: {state}; later, run {}", self.again(flags));
        let outcome = ChangeOutcome::new(self.cluster.name(), Verdict::Unfinished, message);
        print_outcome(&self.args.options, ui, self.cluster, &outcome)
    }

    /// The node that makes the repair, and the arguments of its job.
    async fn repair_job(&self) -> Result<(NodeName, Vec<String>), CliError> {
        let folder = AbsPath::as_typed(&self.args.save_to).map_err(CliError::new)?;
        let (source, hosts) = self.cluster.query(|cx| self.source(cx)).await?;
        Ok((source, [vec![folder.to_string()], hosts].concat()))
    }

    /// The node whose replica stays, and the host names of its bricks.
    fn source(&self, cx: &PlanContext<'_>) -> Result<(NodeName, Vec<String>), CliError> {
        let Self { name, volume, .. } = *self;
        let chosen = match &self.args.from {
            Some(typed) => Some(find_by_name("node", typed, cx.spec.nodes.keys())?.to_string()),
            None => cx.spec.present_services().find_map(|(service, desired)| {
                desired.volumes(cx.spec).find(|(other, _)| *other == name)?;
                PacemakerState::observed(cx).known()?.state.owner(service.as_str()).map(str::to_owned)
            }),
        };
        let gluster = GlusterState::observed(cx);
        let copies = volume.set_size() - usize::from(volume.arbiter.is_some());
        let with_data = gluster.bricks(name, volume).chunks(volume.set_size()).flat_map(|set| set.iter().take(copies));
        let own: Vec<&Brick> = with_data.filter(|brick| Some(brick.node.as_str()) == chosen.as_deref()).collect();
        let Some(first) = own.first() else {
            let message = match chosen {
                Some(node) => format!("{node} has no data of volume {name}"),
                None => format!("no running service shows which replica of volume {name} is in use"),
            };
            let example = self.again(&format!(" --repair --from {}", volume.bricks[0].node));
            return Err(CliError::new(message).hint(format!("choose the replica that stays, as in {example}")));
        };
        Ok((first.node.clone(), own.iter().map(|brick| gluster.host(cx.spec, name, brick)).collect()))
    }

    /// Starts a job, and prints its progress until it has succeeded. Returns `None` at the time limit.
    async fn job(&self, ui: &mut Ui, node: &NodeName, repair: &[String]) -> Result<Option<VerifyState>, CliError> {
        let rate = self.args.rate.or(self.volume.verify_schedule().and_then(|it| it.rate)).unwrap_or_default();
        let journal = self.cluster.journal()?;
        let reconciler = self.cluster.reconciler(&journal, TimeLimit::Fixed(Duration::ZERO), self.interrupt.stop());
        let mut commands = DirectCommands::new(&reconciler, &format!("volume/{}/verify", self.name));
        let start = program::start(self.name, self.args.quick, rate, repair);
        let started = async {
            for command in &program::install() {
                commands.run(node, command).await?;
            }
            commands.run(node, &start).await
        };
        let started = started.await;
        commands.release().await;
        started.map_err(|error| self.no_result(&error))?;
        let task = if repair.is_empty() { "comparing the replicas on" } else { "repairing the replicas from" };
        ui.message(&format!("{task} {node}, which continues after Ctrl-C\n"));
        let deadline = reconciler.transport.now() + self.args.options.timeout.duration();
        let mut polls = 0;
        while reconciler.transport.now() < deadline {
            let state = self.state(node).await?;
            polls += 1;
            match &state.job {
                Some(job) if state.is_running && polls % POLLS_PER_LINE == 0 => ui.message(&progress(job)),
                _ if state.is_running => {}
                Some(VerifyJob { phase: VerifyPhase::Done, .. }) => return Ok(Some(state)),
                Some(VerifyJob { failure: Some(failure), saved, phase, .. }) => {
                    let saved =
                        saved.as_ref().filter(|_| *phase != VerifyPhase::Saving).map(|it| format!("{node}:{it}"));
                    return Err(with_saved(self.no_result(failure), saved.as_deref()));
                }
                _ => {
                    let hint = format!("run `journalctl -u bricklayer-compare-{}` there", self.name);
                    return Err(CliError::new(format!("the job on {node} has ended without a result")).hint(hint));
                }
            }
            reconciler.transport.wait(POLL).await;
        }
        Ok(None)
    }

    async fn state(&self, node: &NodeName) -> Result<VerifyState, CliError> {
        self.cluster.query(|cx| VerifyState::observed(cx, self.name, node)).await.map_err(|why| self.no_result(&why))
    }

    fn no_result(&self, why: &impl std::fmt::Display) -> CliError {
        let status = self.cluster.arguments().suggest(Next::Status);
        CliError::new(format!("no result for volume {}: {why}", self.name))
            .hint(format!("check {status}, and try again"))
    }

    fn again(&self, flags: &str) -> String {
        format!("`{}`", self.cluster.arguments().command(format_args!("volume verify {}{flags}", self.name)))
    }
}

fn with_saved(error: CliError, saved: Option<&str>) -> CliError {
    match saved {
        Some(saved) => error.hint(format!("the versions from before the repair are in {saved}")),
        None => error,
    }
}

fn progress(job: &VerifyJob) -> String {
    match job.phase {
        VerifyPhase::Saving => "  saving the versions that differ\n".to_owned(),
        VerifyPhase::Healing => "  waiting for the heal\n".to_owned(),
        VerifyPhase::Comparing | VerifyPhase::Done => {
            format!("  {} and {} so far\n", count(job.entries, "file"), human_size(job.bytes))
        }
    }
}
