//! `snapshot rollback`: stops a service, replaces its files, and starts it again.

use std::path::Path;

use clap::Args;

use super::application::EarlierVersion;
use super::target::SnapshotTarget;
use super::{LIMIT_HELP, StorageName};
use crate::cli::change::{ChangeArgs, declined, time_limit};
use crate::cli::cluster::outcome::{print_actions, print_result};
use crate::cli::cluster::request::run_request;
use crate::cli::cluster::session::OpenCluster;
use crate::cli::{CliError, Exit, Interrupt};
use crate::features::snapshots::request::unfinished_restore;
use crate::model::{Blocked, Next, Report, Request, Snapshot, SnapshotReason, SnapshotTask, Verdict, human_size};
use crate::run::cluster::Cluster;
use crate::view::Ui;

/// Bring all files of a service back to a snapshot, and an application back to its version of that time
///
/// The service stops for a moment. The files that this replaces are kept in a new snapshot, so another rollback undoes it.
///
/// If a Compose application has been updated since the snapshot, your spec and its Compose files are replaced by the stored
/// version that it ran with then. Each replaced file is kept under a new name.
#[derive(Debug, Args)]
#[command(mut_arg("timeout", time_limit("1h", LIMIT_HELP)))]
pub(super) struct RollbackArgs {
    #[command(flatten)]
    pub(super) storage: StorageName,
    /// The name of a snapshot, `latest`, or a time such as `2h ago`, `yesterday` or `2030-01-31 14:05`
    #[arg(long, value_name = "SNAPSHOT")]
    to: String,
    /// Leave the spec as it is, and run its application on the earlier files
    #[arg(long)]
    keep_spec: bool,
    #[command(flatten)]
    pub(super) options: ChangeArgs,
}

pub(super) async fn run(
    args: &RollbackArgs,
    target: &SnapshotTarget,
    file: &Path,
    ui: &mut Ui,
    cluster: &mut OpenCluster,
) -> Result<Exit, CliError> {
    let (options, SnapshotTarget { service, mount }) = (&args.options, target);
    if let Some(Blocked { because, hint, .. }) = cluster.query(|cx| unfinished_restore(cx, service.as_str())).await {
        return Err(hint.into_iter().fold(CliError::new(because), CliError::hint));
    }
    let snapshot = target.chosen(cluster, &target.list(cluster).await?, &args.to)?;
    let version = if args.keep_spec { None } else { EarlierVersion::find(target, &snapshot, file, cluster).await? };
    let mut actions = vec![format!("stop service {service}"), format!("bring its files back to {}", snapshot.taken)];
    actions.extend(version.as_ref().and_then(EarlierVersion::action));
    if options.dry_run {
        return print_actions(options, ui, cluster, actions);
    }
    let question = format!("This will {}. The current files are kept in a snapshot. Go on?", actions.join(", "));
    if !options.confirm(ui, &question, "add `--yes`")? {
        return Ok(declined(ui));
    }
    let report = carry_out((target, &snapshot), version, options, ui, cluster).await?;
    let mut result = format!("{mount} is back at {}", snapshot.taken);
    let mut hint =
        format!("to continue, run {}", cluster.arguments().suggest(Next::RollBack(mount.as_str(), &snapshot.name)));
    if report.verdict == Verdict::UpToDate {
        result = format!("{result}, and service {service} runs");
        hint = way_back(target, cluster).await.unwrap_or_default();
    }
    let exit = print_result(options, ui, cluster, &report, &result)?;
    if !hint.is_empty() {
        ui.hint(&hint);
    }
    Ok(exit)
}

/// After an interruption, the service stays stopped, on the old or on the new files.
async fn carry_out(
    (target, snapshot): (&SnapshotTarget, &Snapshot),
    version: Option<EarlierVersion>,
    options: &ChangeArgs,
    ui: &mut Ui,
    cluster: &mut OpenCluster,
) -> Result<Report, CliError> {
    let (interrupt, service) = (Interrupt::listen()?, &target.service);
    let report = run_request(Request::Disable(service.clone()), options, ui, cluster, &interrupt).await?;
    if report.verdict != Verdict::UpToDate {
        return Ok(report);
    }
    let exchange = target.request(SnapshotTask::RollBack(snapshot.name.clone()));
    let mut report = report.followed_by(run_request(exchange, options, ui, cluster, &interrupt).await?);
    if report.verdict != Verdict::UpToDate {
        return Ok(report);
    }
    if let Some(version) = version {
        let (applied, is_deployed) = version.deploy(service, options, ui, cluster, &interrupt).await?;
        report = report.followed_by(applied);
        if !is_deployed {
            return Ok(report);
        }
    }
    Ok(report.followed_by(run_request(Request::Enable(service.clone()), options, ui, cluster, &interrupt).await?))
}

async fn way_back(target: &SnapshotTarget, cluster: &OpenCluster) -> Option<String> {
    let (report, mount) = (target.list(cluster).await.ok()?, target.mount.as_str());
    let replaced = report.snapshots().into_iter().rfind(|it| it.reason == SnapshotReason::Rollback)?;
    let undo = format!("to undo this, run {}", cluster.arguments().suggest(Next::RollBack(mount, &replaced.name)));
    if replaced.replaced.is_none_or(|it| it.bytes < report.free) {
        return Some(undo);
    }
    let (free, release) = (human_size(report.free), cluster.arguments().suggest(Next::ReleaseSnapshots(mount)));
    Some(format!("{undo}; only {free} are free until you give up the replaced files with {release}"))
}
