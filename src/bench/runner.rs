//! Runs the commands of a benchmark on one node, and removes its data afterwards.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::error::BenchError;
use super::parameters::BenchSetup;
use super::{bottlenecks, data_size};
use crate::bench::testbed::{self, Sample, Testbed};
use crate::model::{
    Allow, Benchmark, Command, Effort, Facts, Intent, NodeName, Request, Risk, Side, Verdict, Workload,
};
use crate::run::direct::DirectCommands;
use crate::run::reconcile::Reconciler;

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
    commands: DirectCommands<'a>,
    began: Instant,
}

impl<'a> BenchRunner<'a> {
    pub(crate) async fn start(
        reconciler: &'a Reconciler<'a>,
        node: &'a NodeName,
        testbed: &'a Testbed,
    ) -> Result<Self, BenchError> {
        let mut commands = DirectCommands::new(reconciler, "bench");
        commands.lease([node]).await?;
        Ok(Self { reconciler, node, testbed, commands, began: reconciler.transport.now() })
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
        let setup = &match (setup.budget, &self.testbed.server) {
            (Some(_), Some(_)) => {
                BenchSetup { size_mib: data_size::for_latency(setup.size_mib, write_latency.total_ms), ..setup.clone() }
            }
            _ => setup.clone(),
        };
        let connection_note = self.create_databases().await?;
        let (samples, runs) = self.measure_all(setup, events).await?;
        let time_note = (runs < setup.effort.runs)
            .then(|| "more runs would exceed five minutes; `--runs` sets their number".to_owned());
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
            effort: Effort { runs, ..setup.effort },
            write_latency,
            notes: setup.notes.iter().cloned().chain(connection_note).chain(time_note).collect(),
            advice: bottlenecks::advice(setup, volume, &results),
            results,
        })
    }

    /// Removes the data of this and of earlier benchmarks from the node, and releases its lease.
    pub(crate) async fn finish(mut self) -> Result<(), BenchError> {
        let result = self.clean().await;
        self.commands.release().await;
        result
    }

    /// Creates the benchmark databases. Returns a note for the report if the client has to use the local socket.
    async fn create_databases(&mut self) -> Result<Option<String>, BenchError> {
        let Some(command) = self.testbed.create_databases() else { return Ok(None) };
        let note = "used the local socket: the role bricklayer_bench cannot log in at an address of the service";
        Ok(testbed::uses_socket(&self.execute(command).await?).then(|| format!("{} {note}", self.testbed.tool())))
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
    ) -> Result<(Samples, u16), BenchError> {
        let mut samples = Samples::new();
        for run in 1..=setup.effort.runs {
            let run_began = self.reconciler.transport.now();
            for side in [Side::Replicated, Side::Local] {
                for &workload in &setup.workloads {
                    let sample = self.measure(setup, side, workload).await?;
                    events(BenchEvent { run, side, workload, rate: sample.rate });
                    samples.entry((workload, side)).or_default().push(sample);
                }
            }
            let now = self.reconciler.transport.now();
            if !has_time(setup.budget, now - self.began, now - run_began) {
                return Ok((samples, run));
            }
        }
        Ok((samples, setup.effort.runs))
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
        self.commands.forget(self.node);
        if report.verdict == Verdict::UpToDate {
            Ok(())
        } else {
            Err(BenchError::Restart(setup.service.clone(), report.obstacle().to_owned()))
        }
    }

    async fn execute(&mut self, command: Command) -> Result<String, BenchError> {
        Ok(self.commands.run(self.node, &command).await?)
    }
}

/// Whether another run would end within `budget`, if the last one took `last`.
fn has_time(budget: Option<Duration>, elapsed: Duration, last: Duration) -> bool {
    budget.is_none_or(|budget| elapsed + last <= budget)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_that_would_exceed_the_budget_does_not_begin() {
        let [budget, elapsed, fast, slow] = [240, 170, 70, 80].map(Duration::from_secs);
        assert!(has_time(Some(budget), elapsed, fast) && has_time(None, elapsed, slow));
        assert!(!has_time(Some(budget), elapsed, slow));
    }
}
