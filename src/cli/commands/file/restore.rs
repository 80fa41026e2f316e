//! `file restore`: chooses a version, and puts it back from a snapshot or a backup.

use clap::Args;
use jiff::Timestamp;

use super::FileName;
use super::search::{self, FoundHistory};
use crate::cli::change::{ChangeArgs, time_limit};
use crate::cli::cluster::outcome::print_result;
use crate::cli::cluster::request::run_request;
use crate::cli::cluster::session::{OpenCluster, random};
use crate::cli::commands::backup::time::{self, TypedTime};
use crate::cli::commands::backup::{choice, placement};
use crate::cli::{CliError, Exit, Interrupt};
use crate::features::backups::state::BackupState;
use crate::features::backups::{Job, paths};
use crate::features::file_history::program;
use crate::features::file_history::timeline::{CopyOrigin, NoVersion, SavedPath, VersionChoice, snapshot_time};
use crate::model::{BackupRequest, BackupTask, Cause, Next, PutBackRequest, Request, RestoreTarget, Verdict, Work};
use crate::run::cluster::Cluster;
use crate::view::Ui;

/// Put an earlier version of a file or folder back, from a snapshot or a backup
///
/// The service keeps running, and nothing is replaced: if the path exists, the restored one gets a name with its date.
#[derive(Debug, Args)]
#[command(mut_arg("timeout", time_limit("24h", "Stop waiting after this time")))]
pub(super) struct FileRestoreArgs {
    #[command(flatten)]
    name: FileName,
    /// A version of `file history`, or a time such as `2h ago`, `yesterday` or `2030-01-31 14:05`. The default is the last
    /// version that differs from the current one
    #[arg(long, value_name = "VERSION", value_parser = parse_version)]
    to: Option<TypedTime>,
    #[command(flatten)]
    pub(super) options: ChangeArgs,
}

fn parse_version(text: &str) -> Result<TypedTime, String> {
    if snapshot_time(text).is_some() {
        return Ok(TypedTime::Of(text.to_owned()));
    }
    time::parse(text).map_err(|why| why.replace("a backup's ID", "a version of `file history`"))
}

pub(super) async fn run(args: &FileRestoreArgs, ui: &mut Ui, cluster: &mut OpenCluster) -> Result<Exit, CliError> {
    // A repository that does not answer must not delay a restore from a snapshot.
    let names_snapshot = matches!(&args.to, Some(TypedTime::Of(name)) if snapshot_time(name).is_some());
    let found = search::find(cluster, &args.name.typed, !names_snapshot, ui).await?;
    let copy = choose(cluster, &found, args.to.as_ref())?;
    let path = copy.file.as_ref().map_or(&found.path, |it| &it.path);
    if path.is_empty() {
        let hint =
            format!("name a folder or a file in it; to replace all files, run `{}`", command(cluster, &found, copy));
        return Err(CliError::new(format!("`{}` is the whole storage", found.root)).hint(hint));
    }
    let request = request(cluster, &found, (copy, path), ui)?;
    let mut report = run_request(request.clone(), &args.options, ui, cluster, &Interrupt::listen()?).await?;
    // A plan has a failed job as a blocked step.
    if report.left.blocked().any(|step| matches!(&step.work, Work::Blocked(it) if it.cause == Cause::Failed)) {
        report.verdict = Verdict::Failed;
    }
    let mut message = String::new();
    if report.verdict == Verdict::UpToDate && !args.options.dry_run {
        let placed = placed(cluster, &request).ok_or_else(|| CliError::new("the node has reported no result"))?;
        let source = format!("{} {}", copy.origin, copy.name);
        message = placement::message((&found.style, &found.root), [path, &placed], &source, copy.taken);
    }
    print_result(&args.options, ui, cluster, &report, &message)
}

/// The command that brings this copy back.
pub(super) fn command(cluster: &OpenCluster, found: &FoundHistory, copy: &SavedPath) -> String {
    let (arguments, to) = (cluster.arguments(), &copy.name);
    match &copy.origin {
        _ if !found.path.is_empty() => arguments.command(format_args!("file restore {} --to {to}", found.word())),
        CopyOrigin::Snapshot { .. } => arguments.command(Next::RollBack(found.mount.as_str(), to)),
        CopyOrigin::Backup(name, _) => arguments.command(format_args!("backup restore {name} --to {to}")),
    }
}

fn choose<'a>(
    cluster: &OpenCluster,
    found: &'a FoundHistory,
    to: Option<&TypedTime>,
) -> Result<&'a SavedPath, CliError> {
    let (choice, name) = match (to, to.and_then(|it| it.at(found.now, &[]))) {
        (Some(TypedTime::Of(name)), _) => (VersionChoice::Named(name), name.as_str()),
        (None, _) => (VersionChoice::Previous, ""),
        (_, Some(RestoreTarget::Time(time))) => (VersionChoice::Until(time), ""),
        (_, Some(RestoreTarget::Latest) | None) => (VersionChoice::Until(Timestamp::MAX), ""),
    };
    found.timeline.choose(choice).map_err(|why| {
        let path = found.on_node();
        let message = match why {
            NoVersion::NotSaved => format!("no snapshot or backup contains `{path}`"),
            NoVersion::Unchanged => format!("each snapshot and backup with `{path}` has its current version"),
            NoVersion::UnknownName => format!("there is no snapshot or backup {name}"),
            NoVersion::NotInCopy => format!("{name} does not contain `{path}`"),
            NoVersion::TooEarly(first) => format!("the first snapshot or backup with `{path}` is of {first}"),
        };
        let scope = if found.warnings.is_empty() { "" } else { "as far as the search has got, " };
        let history = cluster.arguments().command(format_args!("file history {}", found.word()));
        CliError::new(format!("{scope}{message}")).hint(format!("`{history}` shows its versions"))
    })
}

fn request(
    cluster: &OpenCluster,
    found: &FoundHistory,
    (copy, path): (&SavedPath, &str),
    ui: &mut Ui,
) -> Result<Request, CliError> {
    let (spec, id, name) = (cluster.spec(), format!("{:016x}", random()), copy.name.clone());
    let is_share = paths::is_share(spec, &spec.mounts[&found.mount].volume, path);
    let (path, note) = (path.to_owned(), placement::note(&copy.origin.to_string(), copy.taken));
    let CopyOrigin::Backup(backup, stored) = &copy.origin else {
        let holder = found.holder.clone().ok_or_else(|| CliError::new("no node has the snapshots"))?;
        let mount = found.mount.clone();
        return Ok(Request::PutBack(PutBackRequest { id, node: holder, mount, snapshot: name, path, note, is_share }));
    };
    if let Some(doubt) = Job::named(spec, backup).and_then(|job| choice::doubt(&job, RestoreTarget::Latest, stored)) {
        ui.warning(&doubt);
    }
    let task = BackupTask::PutBack { label: name, path, note, is_share };
    Ok(Request::Backup(BackupRequest { backup: backup.clone(), task, id }))
}

/// Where the completed request has put the path, relative to the volume.
fn placed(cluster: &OpenCluster, request: &Request) -> Option<String> {
    cluster.last_observed(|cx| match request {
        Request::PutBack(request) => cx.query(&request.node, &program::result(request)).known()?.clone(),
        Request::Backup(BackupRequest { backup, id, .. }) => {
            let (_, result) = BackupState::observed(cx, &Job::named(cx.spec, backup)?, Some(id)).job_result()?;
            serde_json::from_str(&result).ok()
        }
        _ => None,
    })
}
