//! `import --live` for a cluster that bricklayer manages: gets the spec that its nodes have stored.

use std::fs;
use std::path::{Path, PathBuf};

use futures::future::join_all;

use super::{ImportArgs, live};
use crate::cli::cluster::spec_copy::record_base;
use crate::cli::cluster::state_folder;
use crate::cli::stored_files::{Checkout, parse};
use crate::cli::{CliError, Exit, OutputFormat};
use crate::desired::{Spec, SshSpec, TransportSpec};
use crate::features::controls::program;
use crate::features::controls::state::{NodeControls, latest};
use crate::model::{ImportReport, Next, Query, ReadError, SpecArguments, StoredFiles, VersionName};
use crate::view::{self, Ui, count};

/// The nodes that have answered, by their address.
pub(super) struct StoredCluster {
    ssh: SshSpec,
    nodes: Vec<(String, NodeControls)>,
}

async fn ask<T>(address: &str, ssh: &SshSpec, query: Query<T>) -> Result<Result<T, ReadError>, CliError> {
    let outcome = live::run(address, ssh, std::slice::from_ref(&query.command)).await?.remove(0);
    outcome.map(|output| (query.read)(&output)).map_err(|failure| CliError::new(format!("{address}: {failure}")))
}

impl StoredCluster {
    /// `None` unless the first of `hosts` that answers has a stored spec.
    pub(super) async fn find(hosts: &[String], ssh: &SshSpec) -> Result<Option<Self>, CliError> {
        let ssh = SshSpec { sudo: ssh.user.as_ref().is_some_and(|user| user != "root"), ..ssh.clone() };
        for address in hosts.iter().map(|host| host.rsplit_once('@').map_or(host.as_str(), |(_, it)| it)) {
            match ask(address, &ssh, program::state()).await {
                Ok(Ok(node)) if node.versions.is_empty() => return Ok(None),
                Ok(Ok(node)) => return Ok(Some(Self { ssh, nodes: vec![(address.to_owned(), node)] })),
                Ok(Err(error)) => {
                    return Err(CliError::new(format!("cannot read the stored spec of {address}: {error}")));
                }
                Err(_) => {}
            }
        }
        Ok(None)
    }

    fn latest(&self) -> Vec<VersionName> {
        latest(self.nodes.iter().flat_map(|(_, node)| node.versions.values()), None)
    }

    async fn newest(&self) -> Result<(VersionName, StoredFiles), CliError> {
        let version =
            self.latest().pop().ok_or_else(|| CliError::new("the stored versions of the spec are damaged"))?;
        for (address, _) in self.nodes.iter().filter(|(_, node)| node.versions.contains_key(&version)) {
            if let Ok(files) = ask(address, &self.ssh, program::files(&version, true)).await? {
                return Ok((version, files));
            }
        }
        Err(CliError::new(format!("no node that answers has an intact copy of version {version}")))
    }

    /// The first node may have been off during the last `apply`.
    async fn ask_others(&mut self, spec: &Spec, ui: &mut Ui) {
        let ssh = SshSpec { port: ssh_of(spec).and_then(|it| it.port), ..self.ssh.clone() };
        let others = spec.nodes.iter().map(|(name, node)| (name, node.management(name)));
        let others: Vec<_> = others.filter(|(_, address)| *address != self.nodes[0].0).collect();
        let answers = join_all(others.iter().map(|(_, address)| ask(address, &ssh, program::state()))).await;
        for ((name, address), answer) in others.into_iter().zip(answers) {
            match answer {
                Ok(Ok(node)) => self.nodes.push((address.to_owned(), node)),
                _ => ui.warning(&format!("{name} does not answer, and may have a later version of the spec")),
            }
        }
    }

    pub(super) async fn import(
        mut self,
        args: &ImportArgs,
        ui: &mut Ui,
        state_dir: Option<&Path>,
    ) -> Result<Exit, CliError> {
        let (_, first) = self.newest().await?;
        self.ask_others(&parse(first.spec(), &first)?, ui).await;
        let (version, files) = self.newest().await?;
        let checkout = Checkout::new(&files, &args.out, |spec| self.own_transport(spec, &args.out))?;
        if let Some(path) = checkout.replaced().next() {
            let error = CliError::new(format!("{} already exists, with another text", path.display()));
            return Err(error.hint("import into an empty folder, or move that file"));
        }
        let mut secrets: Vec<String> = checkout.paths().map(|it| it.display().to_string()).collect();
        secrets.pop();
        checkout.write()?;
        let state = state_folder::path(state_dir, &args.out, &checkout.spec.cluster);
        state_folder::prepare(&state)?;
        record_base(&state, &args.out, &version);
        checkout.kept_secrets().iter().for_each(|it| ui.warning(it));
        let (spec, arguments) = (args.out.display().to_string(), SpecArguments::of(&args.out, state_dir));
        let text = format!("created {spec} with {}: version {version} of the spec", count(secrets.len(), "secret"));
        ui.data(&match args.output {
            OutputFormat::Json => {
                view::import_report::json(ImportReport { spec, secrets, elements: vec![], suggestions: vec![] })
            }
            OutputFormat::Human => view::apply_report::result(&text, ui.data_style()),
        })?;
        ui.hint(&format!("run {} to see the state of the cluster", arguments.suggest(Next::Status)));
        Ok(Exit::Success)
    }

    /// The entry `transport` with the login of this import, if the stored one would not work on this computer.
    fn own_transport(&self, spec: &Spec, out: &Path) -> Option<String> {
        let (stored, given) = (&ssh_of(spec).cloned().unwrap_or_default(), &self.ssh);
        let usable =
            |path: &Option<PathBuf>| path.clone().filter(|it| fs::metadata(out.with_file_name("").join(it)).is_ok());
        let own = SshSpec {
            user: given.user.clone().or_else(|| stored.user.clone()),
            port: stored.port,
            identity_file: given.identity_file.clone().or_else(|| usable(&stored.identity_file)),
            known_hosts: given.known_hosts.clone().or_else(|| usable(&stored.known_hosts)),
            sudo: if given.user.is_some() { given.sudo } else { stored.sudo },
        };
        let serde_json::Value::Object(fields) = serde_json::json!(own) else { return None };
        let fields = fields.iter().filter(|(_, value)| **value != false).map(|(key, value)| format!("{key}: {value}"));
        (Some(&own) != ssh_of(spec))
            .then(|| format!("transport: {{ssh: {{{}}}}}", fields.collect::<Vec<_>>().join(", ")))
    }
}

fn ssh_of(spec: &Spec) -> Option<&SshSpec> {
    if let TransportSpec::Ssh(ssh) = &spec.transport { Some(ssh) } else { None }
}
