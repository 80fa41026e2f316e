//! `backup files` and `backup restore --only`: list a path in a backup, and put it back.

use std::path::{Path, PathBuf};

use clap::Args;
use clap_complete::engine::ArgValueCandidates;

use super::options::BackupOutput;
use super::outcome::{BackupCommand, Ending};
use super::search::{PathMatch, PathSearch};
use super::time::{self, TypedTime};
use super::{choice, placement};
use crate::cli::cluster::session::OpenCluster;
use crate::cli::commands::completions;
use crate::cli::{CliError, Exit, OutputFormat};
use crate::features::backups::paths;
use crate::model::{BackupFiles, BackupName, BackupTask, RestoreTarget, StoredPath, shell_word};
use crate::run::cluster::Cluster;
use crate::view::json::Document;
use crate::view::{Ui, backups};

/// List a folder as the last backup that contains it has it
#[derive(Debug, Args)]
pub(super) struct FilesArgs {
    /// The name of the backup in the spec, or the beginning of several names. The default is all backups of files
    #[arg(value_name = "NAME", add = ArgValueCandidates::new(completions::backups))]
    pub(super) name: Option<PathBuf>,
    /// The folder or file, as for `backup restore`. The default is the top of each volume
    #[arg(long, value_name = "PATH")]
    only: Option<String>,
    /// Use no later backup than this: an ID, `yesterday`, `2d ago` or a time, as for `backup restore`
    #[arg(long, value_name = "TIME", value_parser = time::parse)]
    to: Option<TypedTime>,
    #[command(flatten)]
    pub(super) options: BackupOutput,
}

pub(super) async fn list(
    args: &FilesArgs,
    names: &[BackupName],
    ui: &mut Ui,
    cluster: &OpenCluster,
) -> Result<Exit, CliError> {
    let typed = args.only.as_deref().unwrap_or_default();
    let search = PathSearch { cluster, names, typed, to: args.to.as_ref(), lists: true };
    let matches = search.run(ui).await.map_err(Ending::into_error)?;
    let files =
        BackupFiles { cluster: cluster.name().clone(), paths: matches.into_iter().map(|it| it.found).collect() };
    ui.data(&match args.options.output {
        OutputFormat::Json => Document::new(&files, cluster.label()).text(),
        OutputFormat::Human => backups::files(&files, ui.data_style()),
    })?;
    Ok(Exit::Success)
}

/// The only match. A restore must not guess among several.
pub(super) fn only_match<'a>(typed: &str, mut matches: Vec<PathMatch<'a>>) -> Result<PathMatch<'a>, Ending> {
    if matches.len() == 1 {
        return Ok(matches.remove(0));
    }
    let flags: Vec<_> =
        matches.iter().map(|it| format!("`--only {}`", shell_word(Path::new(&it.found.path)))).collect();
    let message = format!("the backups contain `{typed}` in {} places", matches.len());
    Err(Ending::new(Exit::Error, message, format!("write {}", flags.join(" or "))))
}

pub(super) async fn put_back(
    command: &mut BackupCommand<'_>,
    names: &[BackupName],
    (typed, to): (&str, Option<&TypedTime>),
) -> Result<Ending, CliError> {
    let search = PathSearch { cluster: command.cluster, names, typed, to, lists: false };
    let PathMatch { reading, path, found, .. } = match search.run(command.ui).await.and_then(|it| only_match(typed, it))
    {
        Ok(found) => found,
        Err(ending) => return Ok(ending),
    };
    let StoredPath { backup: name, stored, .. } = found;
    if path.is_empty() {
        let restore = command.cluster.arguments().command(format_args!("backup restore {name} --to {}", stored.label));
        let hint = format!("name a folder or a file in it; to replace all files, run `{restore}`");
        return Ok(Ending::new(Exit::Error, format!("the path is the whole volume {}", reading.volume), hint));
    }
    let (is_share, style) = (paths::is_share(command.cluster.spec(), reading.volume, &path), reading.style);
    command.name = name;
    choice::doubt(&command.job(), RestoreTarget::Latest, &stored).inspect(|doubt| command.ui.warning(doubt));
    let note = placement::note("backup", stored.began);
    let task = BackupTask::PutBack { label: stored.label.clone(), path: path.clone(), note, is_share };
    let ending = command.request(task).await?;
    if ending.exit != Exit::Success || ending.plan.is_some() {
        return Ok(ending);
    }
    let placed: String = serde_json::from_str(&ending.message)
        .map_err(|_| CliError::new(format!("the node has reported an unknown result: {}", ending.message)))?;
    let (root, source) = (&command.job().mount.path, format!("backup {}", stored.label));
    let message = placement::message((&style, root), [&path, &placed], &source, stored.began);
    Ok(Ending { message, folder: Some(format!("{root}/{placed}")), ..ending })
}
