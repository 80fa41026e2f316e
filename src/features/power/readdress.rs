//! Plans the first half of `cluster readdress`: the stop, and the new addresses in the files of the nodes.
//!
//! `cluster start` is the second half. The marker makes it wait for all edits, and put the addresses into the CIB.

use super::PoweredNode;
use super::stop::StopCluster;
use crate::desired::{Spec, subjects};
use crate::features::addresses::edits::AddressEdit;
use crate::features::addresses::state::StoredAddresses;
use crate::model::{Blocked, Cause, Condition, Difference, Next, Step, SubjectState, Verb};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::plan::requests::needs::Need;
use crate::plan::requests::request::RequestPlanner;
use crate::tools::power;

const STOP: StopCluster = StopCluster { degraded: false };

pub(crate) struct Readdress;

impl RequestPlanner for Readdress {
    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        if let Err(blocked) = self.assess(cx, found) {
            found.add_step(blocked.step(&subjects::cluster(cx.spec), Verb::Begin, "change the addresses"));
        }
    }

    fn needs(&self, cx: &PlanContext<'_>, own: &[&Step]) -> Vec<Need> {
        STOP.needs(cx, own)
    }

    fn goal(&self, spec: &Spec) -> Condition {
        STOP.goal(spec)
    }
}

impl Readdress {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) -> Result<(), Blocked> {
        let nodes = PoweredNode::all(cx, true, Next::Readdress)?;
        // A node that is lost after this point stays stopped when it returns, and the others must be able to start.
        let has_begun = nodes.iter().all(|node| node.is_moving);
        if let Some(silent) = cx.spec.nodes.keys().find(|node| !has_begun && !cx.answers(node)) {
            let hint = "all nodes get the new addresses together: make it reachable, or retire it first";
            return Err(Blocked::new(Cause::Refused, format!("{silent} does not answer"), hint));
        }
        let stored = StoredAddresses::observed(cx)?;
        let edits = stored.edits()?;
        if edits.is_empty() {
            found.met(self.goal(cx.spec));
            return Ok(());
        }
        // Once a step has run, the checks have passed.
        if cx.intent.ran.is_empty() {
            stored.obstacle().map_or(Ok(()), Err)?;
        }
        let mut phases = STOP.phases(cx, &nodes, found)?;
        let marks = nodes.iter().filter(|node| !node.is_moving).map(|node| {
            let step = phases.run(node.name, Verb::Move, "mark the addresses as changing", stored.mark());
            step.because(Difference::state(power::STOPPED, "stopped", "changing addresses"))
        });
        phases.then(SubjectState::Begun, marks.collect());
        let steps = edits.into_iter().map(|AddressEdit { node, path, why, command }| Step {
            why,
            ..phases.run(node, Verb::Write, format!("change the addresses in {path}"), command).part(&path)
        });
        phases.then(SubjectState::Placed, steps.collect());
        phases.finish(found);
        Ok(())
    }
}
