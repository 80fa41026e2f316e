//! `init`: creates a spec to start from, or adds to one.

mod compose;
mod gitignore;
mod servers;

use std::collections::BTreeSet;
use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::PossibleValuesParser;
use tempfile::NamedTempFile;

use super::import;
use crate::cli::cluster::specs::show_errors;
use crate::cli::{CliError, Exit, on_node};
use crate::import::new_servers::{self, SpecStart};
use crate::input::{self, InputKind};
use crate::model::{ClusterName, Next, SpecArguments, shell_word};
use crate::spec::templates::{Surroundings, TemplateError};
use crate::spec::{self, templates};
use crate::view::{self, Ui};

/// Create a spec, or add a template to one
///
/// With `--server`, it reads the names, networks, disks and management controllers of your servers, and changes nothing
/// on them. Otherwise, the spec has two simulated nodes, so you can run `bricklayer apply` right away.
///
/// A template adds a service, backups or notifications, with names, addresses and ports that the spec does not use yet.
/// Its passwords are in new files next to the spec, and `.gitignore` keeps them out of Git. An existing spec keeps all
/// its lines and comments.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer init
  bricklayer init --server root@192.168.8.11 --server root@192.168.8.12 --template samba
  bricklayer init --template compose
  bricklayer init --compose photos/compose.yaml --compose wiki/compose.yaml
  bricklayer init --template mediawiki --template backups --template mail")]
pub struct InitArgs {
    /// The spec
    #[arg(value_name = "FILE", default_value = "bricklayer.yaml")]
    file: PathBuf,
    /// What to add; can be repeated [default for a new spec: postgresql]
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = PossibleValuesParser::new(templates::names()))]
    template: Vec<String>,
    /// A Compose file, or its folder, to add as a service; can be repeated [default for the template `compose`: the one
    /// beside the spec, or in a subfolder]
    #[arg(long, value_name = "FILE")]
    compose: Vec<PathBuf>,
    /// A server for a new spec, as for `ssh`; repeat it for each one
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    server: Vec<String>,
    /// The private key for `--server`, instead of the one in your SSH configuration
    #[arg(long, value_name = "FILE", requires = "server")]
    identity_file: Option<PathBuf>,
    /// The file with the host keys for `--server`, instead of the one in your SSH configuration
    #[arg(long, value_name = "FILE", requires = "server")]
    known_hosts: Option<PathBuf>,
}

/// The name of the cluster if the name of the file is not a valid one.
const DEFAULT_NAME: &str = "cluster01";
/// The endings of the files with secrets that other systems define.
const FOREIGN_SECRETS: [&str; 3] = ["fence.password", "pdu.community", "smtp.password"];

pub async fn run(args: &InitArgs, ui: &mut Ui, state_dir: Option<&Path>) -> Result<Exit, CliError> {
    let mut wanted: Vec<&str> = args.template.iter().map(String::as_str).collect();
    if !args.compose.is_empty() && !wanted.contains(&templates::COMPOSE) {
        wanted.insert(0, templates::COMPOSE);
    }
    if wanted.contains(&templates::COMPOSE) && compose::has_usual_name(&args.file) {
        return Err(CliError::new(format!("{} is the name of a Compose file, and not of a spec", args.file.display()))
            .hint(format!("write `--compose {}`", shell_word(&args.file))));
    }
    let file = if wanted.is_empty() { &args.file } else { on_node::or_own_spec(&args.file) };
    let is_new = file.symlink_metadata().is_err();
    let start = match (is_new, &args.server[..]) {
        (false, []) if !wanted.is_empty() => SpecStart { text: existing(file)?, ..SpecStart::default() },
        (false, _) => return Err(exists(file)),
        (true, []) => SpecStart { text: templates::simulated_nodes(cluster_name(file)), ..SpecStart::default() },
        (true, hosts) => {
            let login = import::login(hosts, [&args.identity_file, &args.known_hosts])?;
            new_servers::describe(cluster_name(file), &login, &servers::read(hosts, &login).await?)
        }
    };
    let has_service = wanted.iter().any(|it| templates::services().any(|name| name == *it));
    let default = (is_new && !has_service).then_some(templates::DEFAULT);
    let mut text = start.text.clone();
    for template in default.into_iter().chain(wanted) {
        let files = match template {
            templates::COMPOSE => compose::files(file, &text, &args.compose)?.into_iter().map(Some).collect(),
            _ => vec![None],
        };
        for compose_file in files {
            let surroundings = Surroundings { compose_file, ..start.surroundings.clone() };
            text =
                templates::add(&text, template, &surroundings).map_err(|it| refusal(it, template, file, &text, ui))?;
        }
    }
    let cannot_write = |error| CliError::new(format!("cannot write {}: {error}", file.display()));
    if !is_new {
        replace(file, &text).map_err(cannot_write)?;
    } else if !create(file, &text, 0o666).map_err(cannot_write)? {
        return Err(exists(file));
    }
    start.found.iter().for_each(|line| ui.message(&format!("{}\n", view::clean(line))));
    ui.message(&format!("{} {}\n", if is_new { "created" } else { "extended" }, file.display()));
    let old = if is_new { "" } else { &start.text };
    ignore_secrets(file, &text, ui);
    create_secrets(file, (old, &text), ui)?;
    for task in &start.tasks {
        ui.warning(&task.problem);
        ui.hint(&task.hint);
    }
    let plan = SpecArguments::of(file, state_dir).suggest(Next::Plan);
    ui.hint(&if templates::is_simulated(&text) {
        format!("run {plan} to see what it would create on simulated nodes")
    } else {
        format!("check the new lines that end with a comment, and then run {plan}")
    });
    Ok(Exit::Success)
}

fn exists(file: &Path) -> CliError {
    CliError::new(format!("{} already exists", file.display()))
        .hint("choose another name, or add to it with only `--template NAME`")
}

fn existing(file: &Path) -> Result<String, CliError> {
    Ok(input::read(file, InputKind::Spec)?.text)
}

fn refusal(error: TemplateError, template: &str, file: &Path, text: &str, ui: &mut Ui) -> CliError {
    let refusal = CliError::new(format!("cannot add template {template} to {}: {error}", file.display()));
    match error {
        TemplateError::Invalid => {
            let loaded = spec::from_bytes(&input::name(file), text.into());
            show_errors(ui, &loaded.source, loaded.findings);
            refusal
        }
        TemplateError::Present { .. } => refusal.hint("a node can run only one, so add your settings to that"),
        TemplateError::Form { lines, .. } => {
            ui.message(&lines);
            refusal.hint("add the lines above by hand")
        }
    }
}

fn ignore_secrets(spec: &Path, text: &str, ui: &mut Ui) {
    if on_node::has_spec(spec) {
        return;
    }
    let path = spec.with_file_name(".gitignore");
    match gitignore::extend(&path, templates::secret_files(text)) {
        Ok(Some(verb)) => ui.message(&format!("{verb} {}\n", path.display())),
        Ok(None) => {}
        Err(error) => {
            ui.warning(&format!("Git may take the passwords, because {} cannot be written: {error}", path.display()));
        }
    }
}

/// Creates the files of the secrets that only the new text names. An existing file stays.
fn create_secrets(spec: &Path, (old, new): (&str, &str), ui: &mut Ui) -> Result<(), CliError> {
    let mut random = Vec::new();
    let names: BTreeSet<&str> = templates::secret_files(new).collect();
    for name in names.difference(&templates::secret_files(old).collect()) {
        let (path, is_foreign) = (spec.with_file_name(name), FOREIGN_SECRETS.iter().any(|it| name.ends_with(it)));
        let text = if is_foreign && !templates::is_simulated(new) { String::new() } else { random_password() };
        match create(&path, &text, 0o600) {
            Ok(true) if text.is_empty() => {
                ui.message(&format!("created {}; write the secret into it\n", path.display()));
            }
            Ok(true) => random.push(*name),
            Ok(false) => ui.message(&format!("{} already exists, and is used as it is\n", path.display())),
            Err(error) => return Err(CliError::new(format!("cannot create {}: {error}", path.display()))),
        }
    }
    for name in random {
        ui.message(&format!("created {} with a random secret\n", spec.with_file_name(name).display()));
    }
    Ok(())
}

/// Returns whether the file is new. It never overwrites one, even if another process creates it at the same time.
fn create(path: &Path, text: &str, mode: u32) -> io::Result<bool> {
    let file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    match file.and_then(|mut file| file.write_all(text.as_bytes())) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        result => result.map(|()| true),
    }
}

/// Replaces the file in one step, so that a full disk or a running `watch` never meets half a spec.
fn replace(path: &Path, text: &str) -> io::Result<()> {
    let path = fs::canonicalize(path)?;
    let (old, mut new) = (fs::metadata(&path)?, NamedTempFile::new_in(path.with_file_name(""))?);
    new.write_all(text.as_bytes())?;
    // Only root can give a file away.
    _ = fchown(new.as_file(), Some(old.uid()), Some(old.gid()));
    new.as_file().set_permissions(old.permissions())?;
    new.as_file().sync_all()?;
    new.persist(path)?;
    Ok(())
}

/// 100 bits, without characters that look alike.
pub(super) fn random_password() -> String {
    let mut bytes = [0; 20];
    getrandom::fill(&mut bytes).expect("up to 256 bytes never fail (getrandom(2))");
    let letters = bytes.iter().map(|byte| char::from(b"abcdefghijkmnpqrstuvwxyz23456789"[usize::from(byte % 32)]));
    letters.chain(['\n']).collect()
}

/// The name of the cluster in a new spec: `db` for `clusters/db.yaml`.
fn cluster_name(file: &Path) -> &str {
    let stem = file.file_stem().and_then(|stem| stem.to_str()).filter(|stem| *stem != "bricklayer");
    stem.filter(|stem| ClusterName::new(*stem).is_ok()).unwrap_or(DEFAULT_NAME)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::testing;

    #[test]
    fn the_cluster_is_named_after_the_file_if_that_is_a_valid_name() {
        let names = ["bricklayer.yaml", "clusters/db.yaml", "a b.yaml", "/"].map(|file| cluster_name(Path::new(file)));
        assert_eq!(names, ["cluster01", "db", "cluster01", "cluster01"]);
    }

    #[tokio::test]
    async fn a_secret_or_a_file_that_is_no_spec_is_never_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let (file, template) = (folder.path().join("bricklayer.yaml"), vec!["samba".into()]);
        let args = InitArgs {
            file,
            template,
            compose: Vec::new(),
            server: Vec::new(),
            identity_file: None,
            known_hosts: None,
        };
        let password = folder.path().join("ann.password");
        fs::write(&password, "mine").unwrap();
        let (mut ui, _, _) = testing::ui(None);
        assert_eq!(run(&args, &mut ui, None).await, Ok(Exit::Success));
        assert!(fs::read_to_string(folder.path().join(".gitignore")).unwrap().contains("*.password\n"));
        fs::write(&args.file, "mine: 1").unwrap();
        assert!(run(&args, &mut ui, None).await.is_err());
        assert_eq!([args.file, password].map(|it| fs::read_to_string(it).unwrap()), ["mine: 1", "mine"]);
    }
}
