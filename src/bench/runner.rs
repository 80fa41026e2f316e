//! Runs the commands of a benchmark on one node, and removes its data afterwards.

use std::collections::BTreeMap;

use super::bottlenecks;
use super::error::BenchError;
use super::parameters::BenchSetup;
use crate::bench::testbed::{self, Sample, Testbed};
use crate::model::{
    Allow, Benchmark, Command, Facts, Failure, Intent, NodeName, Outcome, Report, Request, Risk, Side, StepId, Verdict,
    Work, Workload,
};
use crate::run::journal::JournalEntry;
use crate::run::lease::Leases;
use crate::run::reconcile::Reconciler;
use crate::tools::error_message;

/// A progress event of a benchmark: the result of one measurement that has just finished.
pub(crate) struct BenchEvent {
    pub(crate) run: u16,
    pub(crate) side: Side,
    pub(crate) workload: Workload,
    pub(crate) rate: f64,
}

type Samples = BTreeMap<(Workload, Side), Vec<Sample>>;

/// Runs a benchmark on one node. Holds the node's lease (lock) from [`Self::start`] until [`Self::finish`].
pub(crate) struct BenchRunner<'a> {
    reconciler: &'a Reconciler<'a>,
    node: &'a NodeName,
    testbed: &'a Testbed,
    leases: Leases,
}

impl<'a> BenchRunner<'a> {
    pub(crate) async fn start(
        reconciler: &'a Reconciler<'a>,
        node: &'a NodeName,
        testbed: &'a Testbed,
    ) -> Result<Self, BenchError> {
        let leases = Leases::new(reconciler.owner.clone(), reconciler.is_gone);
        let mut runner = Self { reconciler, node, testbed, leases };
        runner.take_lease().await?;
        Ok(runner)
    }

    pub(crate) async fn run(
        &mut self,
        setup: &BenchSetup,
        events: &mut dyn FnMut(BenchEvent),
    ) -> Result<Benchmark, BenchError> {
        let spec = self.reconciler.spec;
        let volume = &spec.volumes[&setup.volume];
        self.clean().await?;
        self.execute(self.testbed.create_folders()).await?;
        let hosts: Vec<&str> = volume.bricks.iter().map(|brick| spec.storage_of(&brick.node)).collect();
        let write_latency = testbed::read_latency(&self.execute(self.testbed.latency(&hosts)).await?)?;
        let connection_note = self.create_databases().await?;
        let samples = self.measure_all(setup, events).await?;
        let compare = |&workload: &Workload| {
            let [on_volume, on_disk] = [Side::Replicated, Side::Local].map(|side| &samples[&(workload, side)]);
            bottlenecks::compare(workload, on_volume, on_disk, write_latency)
        };
        let results: Vec<_> = setup.workloads.iter().map(compare).collect();
        Ok(Benchmark {
            cluster: spec.cluster.clone(),
            service: setup.service.clone(),
            node: self.node.clone(),
            at: self.reconciler.clock.now(),
            tool: self.testbed.tool(),
            size_mib: setup.size_mib,
            effort: setup.effort,
            write_latency,
            notes: setup.notes.iter().cloned().chain(connection_note).collect(),
            advice: bottlenecks::advice(setup, volume, &results),
            results,
        })
    }

    /// Removes the data of this and of earlier benchmarks from the node, and releases its lease.
    pub(crate) async fn finish(mut self) -> Result<(), BenchError> {
        let result = self.clean().await;
        self.leases.release(self.reconciler.transport).await;
        result
    }

    /// Creates the benchmark databases. Returns a note for the report if pgbench has to use the local socket.
    async fn create_databases(&mut self) -> Result<Option<String>, BenchError> {
        let Some(command) = self.testbed.create_databases() else { return Ok(None) };
        let note =
            "pgbench used the local socket: the role bricklayer_bench cannot log in at an address of the service";
        Ok(testbed::uses_socket(&self.execute(command).await?).then(|| note.to_owned()))
    }

    async fn clean(&mut self) -> Result<(), BenchError> {
        let mut result = Ok(());
        for command in self.testbed.clean() {
            let stdout = self.execute(command).await;
            let has_moved =
                self.testbed.capacity.volume.is_some() && stdout.as_deref().is_ok_and(testbed::has_skipped_volume);
            result = result.and(if has_moved { Err(BenchError::Moved(self.node.clone())) } else { stdout.map(drop) });
        }
        result
    }

    /// Measures every workload in every run. Alternates between volume and local disk, so other load affects both.
    async fn measure_all(
        &mut self,
        setup: &BenchSetup,
        events: &mut dyn FnMut(BenchEvent),
    ) -> Result<Samples, BenchError> {
        let mut samples = Samples::new();
        for run in 1..=setup.effort.runs {
            for side in [Side::Replicated, Side::Local] {
                for &workload in &setup.workloads {
                    let sample = self.measure(setup, side, workload).await?;
                    events(BenchEvent { run, side, workload, rate: sample.rate });
                    samples.entry((workload, side)).or_default().push(sample);
                }
            }
        }
        Ok(samples)
    }

    /// Measures one workload once. Ctrl-C cancels the measurement at once; the cleanup later stops it on the node.
    async fn measure(&mut self, setup: &BenchSetup, side: Side, workload: Workload) -> Result<Sample, BenchError> {
        if workload == Workload::ReadAfterRestart {
            self.restart(setup, side).await?;
        }
        let mut stop = self.reconciler.stop.clone();
        let command = self.testbed.measure(side, workload, setup.size_mib, setup.effort);
        tokio::select! {
            biased;
            Ok(_) = stop.wait_for(|stop| *stop) => Err(BenchError::Interrupted),
            stdout = self.execute(command) => Ok(testbed::read_sample(&stdout?)?),
        }
    }

    /// Restarts the database before a cold-cache measurement. The real service is restarted as by `service restart`,
    /// with all safety rules.
    async fn restart(&mut self, setup: &BenchSetup, side: Side) -> Result<(), BenchError> {
        if let Some(command) = self.testbed.restart(side) {
            self.execute(command).await?;
        }
        if side == Side::Local || *self.reconciler.stop.borrow() {
            return Ok(());
        }
        // An interrupted restart would leave the service stopped, or bound to its node.
        let (_never_sent, stop) = tokio::sync::watch::channel(false);
        let request = Some(Request::Restart(setup.service.clone()));
        let intent = Intent { allow: Allow([Risk::Disruptive].into()), request, ..Intent::default() };
        let report =
            Reconciler { stop, ..self.reconciler.clone() }.run_after(&mut Facts::default(), intent, &mut |_| {}).await;
        // That run has released the lease.
        self.leases.lose(self.node);
        if report.verdict == Verdict::UpToDate {
            Ok(())
        } else {
            Err(BenchError::Restart(setup.service.clone(), obstacle(&report)))
        }
    }

    async fn take_lease(&mut self) -> Result<(), BenchError> {
        let transport = self.reconciler.transport;
        if !self.leases.is_fresh(self.node, transport.now()) {
            self.leases.take(transport, &[self.node.clone()].into()).await?;
        }
        Ok(())
    }

    /// Runs a benchmark command under the node's lease, logs it in the journal, and returns its standard output.
    async fn execute(&mut self, command: Command) -> Result<String, BenchError> {
        self.take_lease().await?;
        self.log(&command, None)?;
        let result = match self.run_with_lease(&command).await {
            Ok(output) if output.success() => Ok(output.stdout),
            Ok(output) => Err(error_message(&output)),
            Err(failure) => Err(failure.to_string()),
        };
        self.log(&command, Some(result.as_ref().map_or_else(Clone::clone, |_| "Done".to_owned())))?;
        result.map_err(|reason| BenchError::Command { node: self.node.clone(), reason })
    }

    async fn run_with_lease(&mut self, command: &Command) -> Outcome {
        let (transport, lease) = (self.reconciler.transport, self.leases.lease().clone());
        let running = transport.run(self.node, std::slice::from_ref(command), Some(&lease));
        let outcome = self.leases.renew_during(transport, running).await.pop();
        outcome.unwrap_or_else(|| Err(Failure::Lost("no result".into())))
    }

    fn log(&self, command: &Command, outcome: Option<String>) -> Result<(), BenchError> {
        let Reconciler { clock, owner, journal, .. } = self.reconciler;
        let id = StepId("bench".to_owned());
        let entry = JournalEntry { outcome, ..JournalEntry::new(clock.now(), owner, &id, self.node, command) };
        journal.write(&entry).map_err(|error| BenchError::Journal(error.to_string()))
    }
}

/// Why a reconcile run did not finish: its first failed or blocked step, or else the time limit.
fn obstacle(report: &Report) -> String {
    let blocked = report.left.blocked().filter_map(|planned| match &planned.step.work {
        Work::Blocked(blocked) => Some(blocked.because.as_str()),
        _ => None,
    });
    let mut reasons = report.failed.iter().map(|failed| failed.why.as_str()).chain(blocked);
    reasons.next().unwrap_or("the time limit was reached").to_owned()
}
