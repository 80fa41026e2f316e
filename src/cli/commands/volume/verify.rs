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
use crate::desired::Volume;
use crate::desired::sections::verify::ReadRate;
use crate::features::verify::program;
use crate::features::verify::state::{VerifyJob, VerifyPhase, VerifyState, comparing_node};
use crate::model::{
    AbsPath, ChangeOutcome, Next, NodeName, ReplicaDifference, ReplicaDifferenceKind, Verdict, Verification,
    VerifyReport, VolumeName, human_size,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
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
  bricklayer volume verify data00 --save
  bricklayer volume verify data00 --repair

Exit codes:
  0  No difference was found
  1  Error, or no result, as during a heal
  2  The replicas differ, or the command was interrupted or has timed out")]
#[command(mut_arg("timeout", time_limit("none", "Stop waiting for a comparison or repair after this time")))]
#[command(group = clap::ArgGroup::new("saves").args(["save", "repair"]))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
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
    #[arg(long, conflicts_with_all = ["quick", "rate", "save", "repair"])]
    last: bool,
    /// Copy each replica's version of the files that differ to a node, and change nothing
    #[arg(long)]
    save: bool,
    /// Save all versions, repair the files whose right version is known, and compare the replicas again
    #[arg(long)]
    repair: bool,
    /// The node whose versions stay if nothing shows which are right
    #[arg(long, value_name = "NODE", requires = "repair", add = ArgValueCandidates::new(completions::nodes))]
    from: Option<String>,
    /// The folder for the saved versions, on a node
    #[arg(long, value_name = "FOLDER", requires = "saves", default_value = "/var/lib/bricklayer/saved")]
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
        let folder = AbsPath::as_typed(&args.save_to).map_err(CliError::new)?.to_string();
        let mut state = self.state(node).await?;
        let chosen = match &args.from {
            Some(typed) => Some(cluster.query(|cx| self.source(cx, typed)).await?),
            None => None,
        };
        let repair = match &chosen {
            Some((source, _)) => format!("the files that differ with their versions on {source}"),
            None => "the versions that are known to be wrong".to_owned(),
        };
        if args.options.dry_run && !args.last {
            let saves = (args.save || args.repair).then(|| "save all versions of the files that differ".to_owned());
            let compares = (!args.save).then(|| format!("compare the replicas of volume {name} on {node}"));
            let actions = [saves, args.repair.then(|| format!("replace {repair}")), compares];
            return print_actions(&args.options, ui, cluster, actions.into_iter().flatten().collect());
        }
        if args.repair && !args.options.confirm_on_terminal(ui, &format!("Replace {repair}?"))? {
            return Ok(declined(ui));
        }
        let known = state.result.iter().flatten().flat_map(|it| &it.differences);
        let has_work = known.clone().any(|it| args.save || (args.repair && it.has_evidence()));
        if !args.last && !has_work && chosen.is_none() {
            let Some(fresh) = self.job(ui, node, &[]).await? else {
                return self.timed_out(ui, &format!("the comparison continues on {node}"), " --last");
            };
            state = fresh;
        }
        let mut job = None;
        if let Some((source, task)) = self.task(node, &state, chosen, folder).await? {
            let Some(ended) = self.job(ui, &source, &task).await? else {
                return self.timed_out(ui, &format!("the job continues on {source}"), " --last");
            };
            job = ended.job.map(|it| VerifyJob { saved: it.saved.map(|folder| format!("{source}:{folder}")), ..it });
        }
        if let Some(VerifyJob { saved, .. }) = job.as_ref().filter(|_| args.repair) {
            let Some(fresh) = self.job(ui, node, &[]).await.map_err(|it| with_saved(it, saved.as_deref()))? else {
                let saved = saved.as_ref().map(|it| format!(", and the old versions are in {it}")).unwrap_or_default();
                return self.timed_out(ui, &format!("the comparison continues on {node}{saved}"), " --last");
            };
            state = fresh;
        }
        self.report(ui, self.result(&state)?, job.as_ref()).await
    }

    fn result(&self, state: &VerifyState) -> Result<Verification, CliError> {
        state.result.clone().unwrap_or(Err("does not exist")).map_err(|why| {
            let hint = format!("run {}", self.again(""));
            CliError::new(format!("the last comparison of volume {} {why}", self.name)).hint(hint)
        })
    }

    /// The node that saves or repairs files, and the arguments of its job.
    async fn task(
        &self,
        comparing: &NodeName,
        state: &VerifyState,
        chosen: Option<(NodeName, Vec<String>)>,
        folder: String,
    ) -> Result<Option<(NodeName, Vec<String>)>, CliError> {
        let task = |action: &str, (node, words)| Some((node, [vec![action.to_owned(), folder], words].concat()));
        if let Some(chosen) = chosen {
            return Ok(task("overwrite", chosen));
        }
        let mut differences = self.result(state)?.differences;
        if self.args.save && !differences.is_empty() {
            let node = self.name_image_files(&mut differences).await.unwrap_or_else(|| comparing.clone());
            return Ok(task("save", (node, differences.into_iter().map(|it| it.path).collect())));
        }
        let intact: Vec<&String> = differences.iter().flat_map(|it| &it.intact).collect();
        let most_intact = intact.iter().rev().max_by_key(|node| intact.iter().filter(|other| other == node).count());
        // Any node with data can repair the blocks that have checksums.
        match most_intact.copied().or(differences.iter().flat_map(|it| it.failed_checksums.keys()).next()) {
            Some(node) if self.args.repair => Ok(task("repair", self.cluster.query(|cx| self.source(cx, node)).await?)),
            _ => Ok(None),
        }
    }

    /// Returns the node that has the image mounted, if differences are in an image.
    async fn name_image_files(&self, differences: &mut [ReplicaDifference]) -> Option<NodeName> {
        differences.iter().find(|it| !it.image_ranges.is_empty())?;
        let query = program::image_files(self.name, differences);
        let find = |cx: &PlanContext<'_>| {
            let answers: Vec<_> = cx.spec.nodes.keys().map(|node| (node, cx.query(node, &query))).collect();
            answers.into_iter().find_map(|(node, files)| Some((node.clone(), files.known()?.clone()?)))
        };
        let (node, files) = self.cluster.query(find).await?;
        for (difference, files) in differences.iter_mut().zip(files).filter(|(it, _)| !it.image_ranges.is_empty()) {
            difference.image_files = files;
        }
        Some(node)
    }

    async fn report(&self, ui: &mut Ui, mut result: Verification, job: Option<&VerifyJob>) -> Result<Exit, CliError> {
        // The comparison after a repair no longer finds the read errors that were repaired.
        result.unreadable.extend(job.iter().flat_map(|it| &it.unreadable).cloned());
        result.unreadable.sort();
        result.unreadable.dedup();
        self.name_image_files(&mut result.differences).await;
        let (cluster, saved) = (self.cluster.name().clone(), job.and_then(|it| it.saved.clone()));
        let report = VerifyReport { cluster, volume: self.name.clone(), saved, verification: result };
        ui.data(&match self.args.options.output {
            OutputFormat::Json => Document::new(&report, self.cluster.label()).text(),
            OutputFormat::Human => verification::report(&report, ui.data_style()),
        })?;
        if report.verification.different == 0 {
            return Ok(Exit::Success);
        }
        ui.hint(&self.hint(&report.verification.differences, job));
        Ok(Exit::Differs)
    }

    /// It never names a node for `--from`, because only the user can make that choice.
    fn hint(&self, differences: &[ReplicaDifference], job: Option<&VerifyJob>) -> String {
        let is_lost = |it: &&ReplicaDifference| it.kind == ReplicaDifferenceKind::Unreadable && it.nodes.len() == 1;
        let skipped = job.and_then(|it| it.skipped.as_ref());
        if skipped.is_none() && differences.iter().any(ReplicaDifference::has_evidence) {
            return format!("to repair the files whose right version is known, run {}", self.again(" --repair"));
        }
        if let Some(lost) = differences.iter().find(is_lost).filter(|_| differences.iter().all(|it| is_lost(&it))) {
            return format!("no node can read all of {}; restore it from a backup", lost.path);
        }
        let save = self.again(" --save");
        match skipped {
            Some(file) => {
                format!("{} is not repaired, because of a read error; to copy the rest, run {save}", file.path)
            }
            None if self.args.save && job.is_some_and(|it| it.saved.is_some()) => {
                "check the saved versions; then repair with `--repair --from` and the node whose versions are right"
                    .to_owned()
            }
            None if self.args.save => format!("these files no longer differ; to be sure, run {}", self.again("")),
            None if self.args.from.is_some() => {
                "repeat the repair without `--quick`: it changes one property of a file at a time".to_owned()
            }
            None => format!("nothing shows which version is right; to get a copy of each, run {save}"),
        }
    }

    fn timed_out(&self, ui: &mut Ui, state: &str, flags: &str) -> Result<Exit, CliError> {
        let message = format!("not finished yet: {state}; later, run {}", self.again(flags));
        let outcome = ChangeOutcome::new(self.cluster.name(), Verdict::Unfinished, message);
        print_outcome(&self.args.options, ui, self.cluster, &outcome)
    }

    /// The node whose replica stays, and the host names of its bricks.
    fn source(&self, cx: &PlanContext<'_>, typed: &str) -> Result<(NodeName, Vec<String>), CliError> {
        let Self { name, volume, .. } = *self;
        let node = find_by_name("node", typed, cx.spec.nodes.keys())?;
        let gluster = GlusterState::observed(cx);
        let copies = volume.set_size() - usize::from(volume.arbiter.is_some());
        let with_data = gluster.bricks(name, volume).chunks(volume.set_size()).flat_map(|set| set.iter().take(copies));
        let own = with_data.filter(|brick| brick.node == *node);
        let hosts: Vec<String> = own.map(|brick| gluster.host(cx.spec, name, brick)).collect();
        if hosts.is_empty() {
            let hint = format!("to list the replicas that differ, run {}", self.again(" --last"));
            return Err(CliError::new(format!("{node} has no data of volume {name}")).hint(hint));
        }
        Ok((node.clone(), hosts))
    }

    /// Starts a job, and prints its progress until it has succeeded. Returns `None` at the time limit.
    async fn job(&self, ui: &mut Ui, node: &NodeName, task: &[String]) -> Result<Option<VerifyState>, CliError> {
        let rate = self.args.rate.or(self.volume.verify_schedule().and_then(|it| it.rate)).unwrap_or_default();
        let install = self.cluster.query(|cx| program::install(cx, node)).await;
        let install = install.map_err(|(message, hint)| CliError::new(message).hint(hint))?;
        let journal = self.cluster.journal()?;
        let reconciler = self.cluster.reconciler(&journal, TimeLimit::Fixed(Duration::ZERO), self.interrupt.stop());
        let mut commands = DirectCommands::new(&reconciler, &format!("volume/{}/verify", self.name));
        let start = program::start(self.name, self.args.quick, rate, task);
        let started = async {
            for command in &install {
                commands.run(node, command).await?;
            }
            commands.run(node, &start).await
        };
        let started = started.await;
        commands.release().await;
        started.map_err(|error| self.no_result(&error))?;
        let task = match task {
            [] => "comparing the replicas on",
            _ if self.args.save => "saving the versions on",
            _ => "repairing the replicas from",
        };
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
        Some(saved) => error.hint(format!("the versions that differed are saved in {saved}")),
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
