//! Opens the cluster of a spec: prepares its state folder and its connections, and runs plans and the reconcile loop.

use std::collections::BTreeMap;
use std::collections::hash_map::RandomState;
use std::hash::{BuildHasher, Hasher};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::future::LocalBoxFuture;
use jiff::Timestamp;
use tokio::sync::watch;

use super::specs::{for_each_spec, read};
use super::{lease_owner, spec_copy, state_folder};
use crate::cli::{CliError, Exit, GlobalOptions, on_node};
use crate::desired::{Spec, SshSpec, TransportSpec, Witness};
use crate::features::controls::state::ClusterControls;
use crate::model::{
    Allow, ClusterName, Command, Facts, History, Intent, NodeName, Plan, Report, Request, SpecArguments, SpecCopy,
    Status,
};
use crate::observed::PlanContext;
use crate::report;
use crate::run::cluster::{ApplyRun, Cluster};
use crate::run::deadline::TimeLimit;
use crate::run::journal::Journal;
use crate::run::observe::{Clock, answered, observe};
use crate::run::reconcile::Reconciler;
use crate::transport::{Attended, Local, Login, Ssh, Transport, WithSecrets};
use crate::view::Ui;

/// The clock of this machine.
struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Timestamp {
        Timestamp::now()
    }
}

/// A cluster with its spec and the connections to its nodes.
pub struct OpenCluster {
    spec: Spec,
    arguments: SpecArguments,
    /// The file of the spec and `--state-dir`, to open the cluster again with another spec.
    file: PathBuf,
    state_dir: Option<PathBuf>,
    transport: Box<dyn Transport>,
    /// Whether a person waits for this command. `watch` on the nodes then leaves the cluster to it.
    is_attended: bool,
    /// This machine, if it is a node and uses its stored spec.
    own_node: Option<NodeName>,
    copy: SpecCopy,
    state_folder: PathBuf,
    /// The cached query results from which the last plan was made. The next `apply` starts with them.
    observed: Facts,
    request: Option<Request>,
}

/// Reads the spec in `file` and opens its cluster.
pub fn open(ui: &mut Ui, file: &Path, global: &GlobalOptions) -> Result<OpenCluster, CliError> {
    OpenCluster::new(read(ui, file)?, file, global.state_dir.as_deref())
}

/// Reads each spec at `path` with `read`, opens its cluster, runs `command` for it, and closes its connections.
pub async fn for_each_cluster(
    ui: &mut Ui,
    path: &Path,
    global: &GlobalOptions,
    mut read: impl FnMut(&mut Ui, &Path) -> Result<Spec, CliError>,
    mut command: impl AsyncFnMut(&mut Ui, &mut dyn Cluster) -> Result<Exit, CliError>,
) -> Result<Exit, CliError> {
    let open = |ui: &mut Ui, file: &Path| {
        let cluster = OpenCluster::new(read(ui, file)?, file, global.state_dir.as_deref())?;
        Ok(Box::new(cluster) as Box<dyn Cluster>)
    };
    for_each_spec(ui, path, open, async |ui: &mut Ui, cluster: &mut dyn Cluster| {
        let exit = command(ui, cluster).await;
        cluster.close().await;
        exit
    })
    .await
}

/// Creates the transport that the spec asks for. Paths in the spec are relative to `spec_folder`.
#[cfg_attr(not(feature = "simulator"), expect(unused_variables, reason = "only the simulator uses `state_folder`"))]
fn open_transport(spec: &Spec, spec_folder: &Path, state_folder: &Path) -> io::Result<Box<dyn Transport>> {
    Ok(match &spec.transport {
        TransportSpec::Local => Box::new(Local),
        #[cfg(feature = "simulator")]
        TransportSpec::Simulated => Box::new(super::simulation::open(spec, state_folder).map_err(io::Error::other)?),
        #[cfg(not(feature = "simulator"))]
        TransportSpec::Simulated => {
            return Err(io::Error::other("this build of bricklayer does not include the simulator"));
        }
        TransportSpec::Ssh(ssh) => {
            let mut all = Ssh::new(login(ssh, spec_folder)?, management_addresses(spec))?;
            if let Some(witness) = &spec.witness {
                let own = login(&witness.login(&spec.transport), spec_folder)?;
                all = all.with_host(Witness::machine(), witness.host.to_string(), own);
            }
            Box::new(all)
        }
    })
}

/// How to log in to the nodes. Paths in the spec are relative to `spec_folder`.
pub(crate) fn login(ssh: &SshSpec, spec_folder: &Path) -> io::Result<Login> {
    let SshSpec { user, port, identity_file, known_hosts, sudo } = ssh;
    let absolute = |path: &PathBuf| std::path::absolute(spec_folder.join(path));
    Ok(Login {
        user: user.clone(),
        port: *port,
        identity_file: identity_file.as_ref().map(absolute).transpose()?,
        known_hosts: known_hosts.as_ref().map(absolute).transpose()?,
        sudo: *sudo,
    })
}

fn management_addresses(spec: &Spec) -> BTreeMap<NodeName, String> {
    let retired =
        spec.absent.nodes.iter().map(|name| (name.clone(), spec.absent.node(name).management(name).to_owned()));
    spec.nodes.iter().map(|(name, node)| (name.clone(), node.management(name).to_owned())).chain(retired).collect()
}

impl OpenCluster {
    /// Opens the cluster of `spec`, which was read from `file`. Does not connect to any node yet.
    pub fn new(spec: Spec, file: &Path, state_dir: Option<&Path>) -> Result<Self, CliError> {
        Self::open(spec, file, state_dir, true)
    }

    /// Like [`Self::new`], for `watch`. It `is_of_node` if the unit of the controls runs it.
    pub fn for_watch(spec: Spec, file: &Path, state_dir: Option<&Path>, is_of_node: bool) -> Result<Self, CliError> {
        let mut cluster = Self::open(spec, file, state_dir, false)?;
        cluster.copy.is_on_node_watch = is_of_node;
        Ok(cluster)
    }

    fn open(spec: Spec, file: &Path, state_dir: Option<&Path>, is_attended: bool) -> Result<Self, CliError> {
        let state_folder = state_folder::path(state_dir, file, &spec.cluster);
        state_folder::prepare(&state_folder)?;
        let spec_folder = file.parent().unwrap_or(Path::new(""));
        let unprepared = |error| CliError::new(format!("cannot prepare the connections to the nodes: {error}"));
        let site = on_node::has_spec(file).then(on_node::site).transpose().map_err(unprepared)?;
        let own_node = site.as_ref().map(|it| it.node.clone());
        let mut transport = match site {
            Some(site) => Box::new(on_node::transport(&spec, site).map_err(unprepared)?),
            None => open_transport(&spec, spec_folder, &state_folder).map_err(unprepared)?,
        };
        if is_attended && spec.transport != TransportSpec::Simulated {
            transport = Box::new(Attended::new(transport, lease_owner::owner(random())));
        }
        Ok(Self {
            copy: spec_copy::of(&spec, file, &state_folder),
            spec,
            arguments: SpecArguments::of(file, state_dir),
            file: file.to_owned(),
            state_dir: state_dir.map(Path::to_owned),
            transport: Box::new(WithSecrets::new(transport, spec_folder)),
            is_attended,
            own_node,
            state_folder,
            observed: Facts::default(),
            request: None,
        })
    }

    /// Keeps the answers of a plan or a run, and notes the stored version that they show the spec to equal.
    fn keep(&mut self, observed: Facts) {
        self.observed = observed;
        let base = self.last_observed(|cx| ClusterControls::observed(cx)?.base());
        if let Some(base) = base.filter(|it| self.copy.base.as_ref() != Some(it) && !self.copy.is_on_node_watch) {
            spec_copy::record_base(&self.state_folder, &self.file, &base);
            self.copy.base = Some(base);
        }
    }

    /// Takes over the open connections of `previous` if both specs have the same nodes and the same transport.
    /// Otherwise returns `previous`, which the caller has to close.
    #[must_use]
    fn reuse_connections(&mut self, previous: Self) -> Option<Self> {
        let (new, old) = (&self.spec, &previous.spec);
        // A simulated cluster is always opened again: a new spec can add nodes and disks to it.
        let is_same_transport = new.transport == old.transport && new.transport != TransportSpec::Simulated;
        let is_same_cluster = new.cluster == old.cluster && management_addresses(new) == management_addresses(old);
        if !is_same_transport || !is_same_cluster || new.witness != old.witness {
            return Some(previous);
        }
        self.transport = previous.transport;
        None
    }

    pub(crate) fn journal(&self) -> Result<Journal, CliError> {
        let path = self.state_folder.join("journal");
        Journal::open(&path)
            .map_err(|error| CliError::new(format!("cannot write the journal {}: {error}", path.display())))
    }

    /// Creates the reconcile loop for this cluster. It starts no more steps after `limit`.
    pub(crate) fn reconciler<'a>(
        &'a self,
        journal: &'a Journal,
        limit: TimeLimit,
        stop: watch::Receiver<bool>,
    ) -> Reconciler<'a> {
        Reconciler {
            spec: &self.spec,
            transport: self.transport.as_ref(),
            clock: &SystemClock,
            journal,
            owner: lease_owner::owner(random()),
            is_gone: lease_owner::is_gone,
            seed: random(),
            limit,
            max_wait: Duration::MAX,
            stop,
        }
    }

    /// Calls `read` repeatedly, running the node queries that it requests, until none is missing. Returns its result.
    pub(crate) async fn query<T>(&self, read: impl Fn(&PlanContext<'_>) -> T) -> T {
        let intent = self.intent();
        let draft = |facts: &Facts| {
            let cx = PlanContext::new(&self.spec, facts, &intent);
            (read(&cx), cx.into_queries())
        };
        answered(self.transport.as_ref(), &SystemClock, &mut Facts::default(), draft).await
    }

    /// Runs a program on `node` with the standard streams of this process, and returns its exit code.
    pub(crate) async fn attach(&self, node: &NodeName, command: &Command, has_terminal: bool) -> Result<u8, CliError> {
        self.transport.attach(node, command, has_terminal).await.map_err(|why| CliError::new(format!("{node} {why}")))
    }

    /// Reads the answers that the last run has ended with. Contacts no node.
    pub(crate) fn last_observed<T>(&self, read: impl FnOnce(&PlanContext<'_>) -> T) -> T {
        read(&PlanContext::new(&self.spec, &self.observed, &self.intent()))
    }

    async fn observe(&self, intent: &Intent) -> (Plan, Facts) {
        let mut facts = Facts::default();
        let plan = observe(&self.spec, intent, self.transport.as_ref(), &SystemClock, &mut facts).await;
        (plan, facts)
    }

    fn status_of(&self, observed: &Facts) -> Status {
        report::status(&PlanContext::new(&self.spec, observed, &self.intent()))
    }

    /// The intent of a run that allows and requests nothing.
    fn intent(&self) -> Intent {
        Intent { arguments: self.arguments.clone(), copy: self.copy.clone(), ..Intent::default() }
    }
}

impl Cluster for OpenCluster {
    fn name(&self) -> &ClusterName {
        &self.spec.cluster
    }

    fn label(&self) -> Option<&'static str> {
        self.transport.label()
    }

    fn spec(&self) -> &Spec {
        &self.spec
    }

    fn arguments(&self) -> &SpecArguments {
        &self.arguments
    }

    fn replace_spec(&mut self, spec: Spec) -> LocalBoxFuture<'_, Result<(), String>> {
        Box::pin(async {
            let new = Self::open(spec, &self.file, self.state_dir.as_deref(), self.is_attended);
            let mut new = new.map_err(|error| error.to_string())?;
            new.copy.is_on_node_watch = self.copy.is_on_node_watch;
            let previous = std::mem::replace(self, new);
            if let Some(mut previous) = self.reuse_connections(previous) {
                previous.close().await;
            }
            Ok(())
        })
    }

    fn own_node(&self) -> Option<&NodeName> {
        self.own_node.as_ref()
    }

    fn state_folder(&self) -> &Path {
        &self.state_folder
    }

    fn request(&mut self, request: Request) {
        self.request = Some(request);
    }

    fn plan<'a>(&'a mut self, allow: &'a Allow) -> LocalBoxFuture<'a, Plan> {
        Box::pin(async {
            let intent = Intent { allow: allow.clone(), request: self.request.clone(), ..self.intent() };
            let (plan, observed) = self.observe(&intent).await;
            self.keep(observed);
            plan
        })
    }

    fn apply<'a>(&'a mut self, run: ApplyRun<'a>) -> LocalBoxFuture<'a, Result<Report, String>> {
        Box::pin(async move {
            let journal = self.journal().map_err(|error| error.to_string())?;
            let mut observed = std::mem::take(&mut self.observed);
            let reconciler = Reconciler { max_wait: run.max_wait, ..self.reconciler(&journal, run.timeout, run.stop) };
            let (allow, approval) = (run.allow.clone(), run.approval);
            let intent = Intent {
                allow,
                approval,
                request: self.request.clone(),
                retries_exhausted: run.exhausted,
                ..self.intent()
            };
            let report = reconciler.run_after(&mut observed, intent, run.events).await;
            self.keep(observed);
            Ok(report)
        })
    }

    fn pause(&self, time: Duration) -> LocalBoxFuture<'_, ()> {
        self.transport.wait(time)
    }

    fn close(&mut self) -> LocalBoxFuture<'_, ()> {
        self.transport.close()
    }

    fn status(&mut self) -> LocalBoxFuture<'_, Status> {
        Box::pin(async {
            let (_, observed) = self.observe(&self.intent()).await;
            self.status_of(&observed)
        })
    }

    fn take_status(&mut self) -> Status {
        let status = self.status_of(&self.observed);
        self.observed.keep_only_queries();
        status
    }

    fn history(&mut self) -> LocalBoxFuture<'_, History> {
        Box::pin(self.query(report::history))
    }
}

/// A random number from the keys that the standard library generates for each process. Not for secrets.
pub fn random() -> u64 {
    RandomState::new().build_hasher().finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec;

    fn open_cluster(folder: &Path, text: &str) -> OpenCluster {
        let spec = spec::from_bytes("a.yaml", text.into()).spec.unwrap();
        OpenCluster::new(spec, &folder.join("a.yaml"), None).unwrap()
    }

    #[test]
    fn connections_are_reused_only_if_the_addresses_of_the_nodes_are_the_same() {
        let folder = tempfile::tempdir().unwrap();
        let ssh = |address: &str, volume: &str| {
            format!(
                "apiVersion: bricklayer/v1\ncluster: c1\ntransport: {{ssh: {{user: root}}}}\n\
                 nodes: {{n1: {{addresses: {{management: {address}}}}}}}\n\
                 volumes: {{{volume}: {{bricks: [n1:/bricks/b]}}}}\n"
            )
        };
        let previous = || open_cluster(folder.path(), &ssh("10.0.0.1", "v1"));
        assert!(open_cluster(folder.path(), &ssh("10.0.0.1", "v2")).reuse_connections(previous()).is_none());
        assert!(open_cluster(folder.path(), &ssh("10.0.0.2", "v1")).reuse_connections(previous()).is_some());
    }
}
