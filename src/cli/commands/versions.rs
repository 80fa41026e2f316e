//! `spec`: lists, prints and restores the versions of the spec that the nodes have stored.

use std::fs;
use std::path::{Component, Path, PathBuf};

use clap::{Args, Subcommand};

use crate::cli::change::{ChangeArgs, declined};
use crate::cli::cluster::outcome::{print_actions, print_if_json};
use crate::cli::cluster::session::{OpenCluster, open};
use crate::cli::cluster::spec_copy::record_base;
use crate::cli::cluster::specs::single_spec;
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::stored_files::Checkout;
use crate::cli::{CliError, Exit, GlobalOptions, OutputFormat, on_node};
use crate::features::controls::state::ClusterControls;
use crate::model::{ChangeOutcome, Next, SpecVersions, StoredFiles, Verdict, VersionName};
use crate::run::cluster::Cluster;
use crate::spec::history;
use crate::view::json::Document;
use crate::view::{self, Ui};

/// List, print or restore the versions of the spec that the nodes have stored
///
/// Each `apply` of a changed spec stores a new version on the nodes. Only the latest version has the secrets.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer spec history
  bricklayer spec show 3
  bricklayer spec restore --to 3 clusters/db.yaml")]
pub struct SpecArgs {
    #[command(subcommand)]
    command: SpecCommand,
}

#[derive(Debug, Subcommand)]
enum SpecCommand {
    /// List the versions, newest first
    History {
        /// The output format
        #[arg(short, long, value_name = "FORMAT", default_value = "human")]
        output: OutputFormat,
        #[command(flatten)]
        path: SpecFileArg,
    },
    /// Print the spec of a version, without its secrets
    Show {
        /// The name or the number of the version
        #[arg(id = "name", value_name = "VERSION")]
        version: String,
        #[command(flatten)]
        path: SpecFileArg,
    },
    /// Replace your copy of the spec and its secrets with a stored version
    ///
    /// This changes no node: run `apply` afterwards. An earlier version gets the secrets of the latest, except for the
    /// passwords of backups. Your own `transport` stays, and each replaced file is kept under a new name.
    Restore {
        /// The name or the number of the version [default: the latest]
        #[arg(long, value_name = "VERSION")]
        to: Option<String>,
        #[command(flatten)]
        options: ChangeArgs,
    },
}

pub async fn run(args: &SpecArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let (SpecCommand::History { path, .. }
    | SpecCommand::Show { path, .. }
    | SpecCommand::Restore { options: ChangeArgs { path, .. }, .. }) = &args.command;
    let file = if on_node::has_spec(path) { path.to_path_buf() } else { single_spec(ui, path)? };
    // On a node, this must also work after a bad edit.
    let applied = on_node::applied_spec().ok().filter(|_| on_node::has_spec(&file));
    let mut cluster = open(ui, applied.as_ref().unwrap_or(&file), global)?;
    let exit = run_with(&args.command, ui, &cluster, &file).await;
    cluster.close().await;
    exit
}

async fn run_with(command: &SpecCommand, ui: &mut Ui, cluster: &OpenCluster, file: &Path) -> Result<Exit, CliError> {
    let (list, silent) =
        cluster.query(|cx| ClusterControls::observed(cx).map(|it| (it.list(), it.silent()))).await.unzip();
    for why in silent.iter().flatten() {
        ui.warning(&format!("there may be further versions: {why}"));
    }
    let list = list.filter(|it| !it.versions.is_empty()).ok_or_else(|| {
        CliError::new("no node that answers has stored the spec")
            .hint(format!("to store it, run {}", cluster.arguments().suggest(Next::Apply)))
    })?;
    match command {
        SpecCommand::History { output: OutputFormat::Json, .. } => {
            ui.data(&Document::new(&list, cluster.label()).text())?;
        }
        SpecCommand::History { .. } => ui.data(&view::spec_versions::text(&list, ui.data_style()))?,
        SpecCommand::Show { version, .. } => {
            let files = read(cluster, find(cluster, &list, Some(version))?, false).await?;
            ui.data(&files.spec().split('\n').map(view::clean).collect::<Vec<_>>().join("\n"))?;
        }
        SpecCommand::Restore { to, options } => return restore((&list, to.as_ref()), options, ui, cluster, file).await,
    }
    Ok(Exit::Success)
}

fn find<'a>(
    cluster: &OpenCluster,
    list: &'a SpecVersions,
    typed: Option<&String>,
) -> Result<&'a VersionName, CliError> {
    let is_meant = |name: &&VersionName| match typed {
        Some(typed) => [name.to_string(), name.number.to_string()].contains(typed),
        None => list.latest.contains(name),
    };
    let history = format!("run `{}` to see all", cluster.arguments().command("spec history"));
    match list.versions.iter().map(|it| &it.name).filter(is_meant).collect::<Vec<_>>()[..] {
        [only] => Ok(only),
        [] => Err(CliError::new("no node that answers has this version").hint(history)),
        [first, second, ..] => {
            Err(CliError::new(format!("this can be version {first} or {second}; name one")).hint(history))
        }
    }
}

async fn read(cluster: &OpenCluster, version: &VersionName, with_secrets: bool) -> Result<StoredFiles, CliError> {
    let files = cluster.query(|cx| ClusterControls::observed(cx)?.files(version, with_secrets)).await;
    files.ok_or_else(|| CliError::new(format!("no node that answers has an intact copy of version {version}")))
}

/// Completes an earlier version from the latest one. The user's folder can have the files that both lack.
async fn with_current_secrets(
    earlier: &StoredFiles,
    (list, version): (&SpecVersions, &VersionName),
    cluster: &OpenCluster,
    file: &Path,
) -> Result<StoredFiles, CliError> {
    let latest = match list.versions.iter().find(|it| list.latest.contains(&it.name)) {
        Some(latest) => read(cluster, &latest.name, true).await?,
        None => StoredFiles::default(),
    };
    let own = |path: &Path| {
        let is_inside = path.components().all(|part| matches!(part, Component::Normal(_)));
        let path = Some(file.with_file_name("").join(path)).filter(|it| is_inside && it.is_file())?;
        Some(fs::read(path).ok()?.into())
    };
    history::with_secrets(earlier, |path| latest.all().get(path).cloned().or_else(|| own(path))).map_err(
        |(path, key)| {
            let show = cluster.arguments().command(format_args!("spec show {version}"));
            CliError::new(format!(
                "version {version} had a password at `{key}` in {}, which is no longer stored",
                path.display()
            ))
            .hint(format!("run `{show}`, and copy what you need from there"))
        },
    )
}

/// A stored version as it would replace `file`.
pub(in crate::cli) async fn checkout(
    (list, version): (&SpecVersions, &VersionName),
    cluster: &OpenCluster,
    file: &Path,
) -> Result<Checkout, CliError> {
    let mut files = read(cluster, version, true).await?;
    if !list.latest.contains(version) {
        files = with_current_secrets(&files, (list, version), cluster, file).await?;
    }
    Checkout::new(&files, file, |_| Some(cluster.spec().written.0.transport().to_owned()))
}

async fn restore(
    (list, typed): (&SpecVersions, Option<&String>),
    options: &ChangeArgs,
    ui: &mut Ui,
    cluster: &OpenCluster,
    file: &Path,
) -> Result<Exit, CliError> {
    if file.as_os_str() == crate::input::STANDARD_INPUT {
        return Err(CliError::new("`spec restore` replaces the spec, so it needs a file instead of `-`"));
    }
    let version = find(cluster, list, typed)?;
    let checkout = checkout((list, version), cluster, file).await?;
    if options.dry_run {
        return print_actions(
            options,
            ui,
            cluster,
            checkout.paths().map(|it| format!("write {}", it.display())).collect(),
        );
    }
    let names = |paths: &[PathBuf]| paths.iter().map(|it| it.display().to_string()).collect::<Vec<_>>().join(", ");
    let replaced: Vec<PathBuf> = checkout.replaced().map(Path::to_owned).collect();
    if !replaced.is_empty() && !options.confirm_on_terminal(ui, &format!("Replace {}?", names(&replaced)))? {
        return Ok(declined(ui));
    }
    let earlier = checkout.write()?;
    // The user has chosen this version over the latest one.
    if let [latest] = &list.latest[..] {
        record_base(cluster.state_folder(), file, latest);
    }
    checkout.kept_secrets().iter().for_each(|it| ui.warning(it));
    for secret in &checkout.missing {
        ui.warning(&format!("the nodes no longer store the {secret}; create it before you run `apply`"));
    }
    let kept = if earlier.is_empty() { String::new() } else { format!("; the earlier text is in {}", names(&earlier)) };
    let message = format!("{} is version {version} now{kept}", file.display());
    options.show(ui, &view::apply_report::result(&message, ui.data_style()))?;
    if list.latest != [version.clone()] {
        ui.hint(&format!("run {} to see what it changes", cluster.arguments().suggest(Next::Plan)));
    }
    let outcome = ChangeOutcome::new(cluster.name(), Verdict::UpToDate, message);
    print_if_json(options, ui, cluster, &outcome)
}
