//! Leases: only one run of bricklayer at a time can change a node.
//!
//! The lease is a file on the node, and the node checks it before every change. A run takes leases only if it has a
//! step to run. It takes them in the order of the node names, so that two runs cannot block each other, each with a
//! part of the leases.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, timeout};

use crate::model::{Command, Failure, Lease, NodeName, Output, Program, Script, script};
use crate::transport::Transport;

/// Takes, renews and releases a node's lease, the expiring lock that lets only one bricklayer run change the node.
const LEASE: Script = script!("lease", "../tools/gluster/sync-store.sh", "lease.sh");

/// How long a lease is valid after it was taken or renewed.
const TTL: Duration = Duration::from_secs(60);
/// The exit status of the lease script if the lease is not available now (`EX_TEMPFAIL`).
const NOT_AVAILABLE: i32 = 75;

/// The leases (expiring per-node locks) that one run of bricklayer holds.
#[derive(Debug)]
pub struct Leases {
    lease: Lease,
    /// The nodes whose lease this run has, and when it was last taken or renewed.
    renewed: BTreeMap<NodeName, Instant>,
    is_gone: fn(&str) -> bool,
}

/// Why a lease cannot be taken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LeaseError {
    /// Another run holds the node's lease. `holder` names that run, or a still-running step of a killed run.
    #[error("another run of bricklayer is changing {node}: {holder}")]
    Taken { node: NodeName, holder: String },
    #[error("the lease of {node} cannot be taken: {why}")]
    Failed { node: NodeName, why: String },
}

/// Whether another run may have changed a node before this run took its lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tenure {
    /// This run was also the last owner, so its observations are still valid.
    Kept,
    New,
}

impl Leases {
    /// Creates the leases of the run `owner`, none of which is taken yet.
    ///
    /// `is_gone` returns whether the run of another owner has certainly ended without releasing its leases. Such leases
    /// are taken over at once.
    #[must_use]
    pub fn new(owner: String, is_gone: fn(&str) -> bool) -> Self {
        Self { lease: Lease { owner, ttl: TTL }, renewed: BTreeMap::new(), is_gone }
    }

    /// This run's lease (expiring lock). It is sent with every changing command, for the node to check.
    #[must_use]
    pub fn lease(&self) -> &Lease {
        &self.lease
    }

    /// How often the leases must be renewed.
    fn renewal_interval(&self) -> Duration {
        self.lease.ttl / 3
    }

    /// Whether this run took or renewed the lease of `node` less than one renewal interval ago.
    #[must_use]
    pub fn is_fresh(&self, node: &NodeName, transport: &dyn Transport) -> bool {
        let now = transport.lease_time();
        let is_recent = |renewed: &Instant| now.saturating_duration_since(*renewed) < self.renewal_interval();
        self.renewed.get(node).is_some_and(is_recent)
    }

    /// Notes that `node` has refused a change because this run does not have its lease. The lease has expired, or the
    /// node was restarted.
    pub fn lose(&mut self, node: &NodeName) {
        self.renewed.remove(node);
    }

    /// Takes the lease of each node in `nodes`, in order.
    ///
    /// # Errors
    /// At the first node whose lease cannot be taken. The run keeps the leases that it has taken before.
    pub async fn take(&mut self, transport: &dyn Transport, nodes: &BTreeSet<NodeName>) -> Result<Tenure, LeaseError> {
        let mut tenure = Tenure::Kept;
        for node in nodes {
            let since = transport.lease_time();
            let on_node = match self.take_one(transport, node).await {
                Err(LeaseError::Taken { holder, .. }) if (self.is_gone)(&holder) => {
                    tracing::info!(%node, %holder, "taking over the lease of a run that has ended");
                    self.release_one(transport, node, &holder).await;
                    self.take_one(transport, node).await?
                }
                taken => taken?,
            };
            // A command whose reply was lost may have taken the lease at any time.
            let was_confirmed = self.renewed.insert(node.clone(), since).is_some();
            tenure = tenure.max(if was_confirmed { on_node } else { Tenure::New });
        }
        Ok(tenure)
    }

    async fn take_one(&self, transport: &dyn Transport, node: &NodeName) -> Result<Tenure, LeaseError> {
        let ttl = self.lease.ttl.as_secs().to_string();
        let failed = |why: String| LeaseError::Failed { node: node.clone(), why };
        match run_script(transport, node, ["take", &self.lease.owner, &ttl]).await {
            Ok(output) if output.success() => Ok(if output.stdout == "kept\n" { Tenure::Kept } else { Tenure::New }),
            Ok(output) if output.status == NOT_AVAILABLE => {
                Err(LeaseError::Taken { node: node.clone(), holder: output.stderr.trim().to_owned() })
            }
            Ok(output) => Err(failed(output.stderr.trim().to_owned())),
            Err(failure) => Err(failed(failure.to_string())),
        }
    }

    /// Runs `work`, and renews the leases until it has ended.
    pub async fn renew_during<T>(&mut self, transport: &dyn Transport, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            match timeout(self.renewal_interval(), &mut work).await {
                Ok(result) => return result,
                Err(_) => self.renew(transport).await,
            }
        }
    }

    /// Renews the leases of this run. If a node does not answer, its lease expires at the old time. After that, the
    /// node refuses changes.
    async fn renew(&mut self, transport: &dyn Transport) {
        let since = transport.lease_time();
        let renewed = join_all(self.renewed.keys().map(async |node| match self.take_one(transport, node).await {
            Ok(_) => Some(node.clone()),
            Err(error) => {
                tracing::warn!(%node, %error, "the lease could not be renewed");
                None
            }
        }))
        .await;
        self.renewed.extend(renewed.into_iter().flatten().map(|node| (node, since)));
    }

    /// Releases the leases of this run. A lease that cannot be released expires.
    pub async fn release(&mut self, transport: &dyn Transport) {
        let renewed = std::mem::take(&mut self.renewed);
        join_all(renewed.keys().map(|node| self.release_one(transport, node, &self.lease.owner))).await;
    }

    async fn release_one(&self, transport: &dyn Transport, node: &NodeName, owner: &str) {
        if let Err(error) = run_script(transport, node, ["release", owner, ""]).await {
            tracing::debug!(%node, %error, "the lease could not be released and will expire");
        }
    }
}

async fn run_script(transport: &dyn Transport, node: &NodeName, args: [&str; 3]) -> Result<Output, Failure> {
    let args = args.into_iter().filter(|arg| !arg.is_empty());
    let command = Command::changes(Program::Script(LEASE), args).within(Duration::from_secs(20));
    let mut outcomes = transport.run(node, &[command], None).await;
    outcomes.pop().unwrap_or_else(|| Err(Failure::Lost("no result".into())))
}
