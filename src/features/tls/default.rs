//! TLS for a spec without the key `tls`.
//!
//! A new pool gets it at once. A pool that runs without it pauses for the switch, so it stays as it is until a run allows
//! that.

use std::borrow::Cow;

use super::obstacles::{self, PAUSE};
use super::report::NodeTls;
use super::{program, steps};
use crate::desired::Spec;
use crate::features::access::rules::conflicts_with_tls;
use crate::model::{Blocked, Cause, Next, Risk, Verb};
use crate::observed::PlanContext;
use crate::plan::new_default::NewDefault;
use crate::plan::planner::Assessment;

pub(super) const KEEP: &str = "write `tls: false` at the top of the spec";

/// How the nodes that answer use TLS.
enum PoolMode {
    /// The pool has no volume yet, or bricklayer has begun to turn TLS on.
    Managed,
    /// Somebody else has turned TLS on.
    Foreign,
    /// The volumes are not encrypted. The value says why that cannot change.
    Clear(Option<Blocked>),
}

impl PoolMode {
    fn observed(cx: &PlanContext<'_>) -> Self {
        if !cx.spec.leaves_tls_to_default() {
            return Self::Managed;
        }
        let query = program::state();
        let answers: Vec<_> = cx.spec.nodes.keys().map(|name| (name, cx.query(name, &query))).collect();
        let nodes = || answers.iter().filter_map(|(name, answer)| Some((*name, answer.known()?)));
        let any = |holds: fn(&NodeTls) -> bool| nodes().any(|(_, node)| holds(node));
        if any(NodeTls::uses_tls) {
            // The volumes of a removed cluster keep their options, but no certificates.
            let is_foreign = !any(|node| node.has_files) && any(|node| node.is_in_use() || !node.foreign.is_empty());
            return if is_foreign { Self::Foreign } else { Self::Managed };
        }
        if !any(|node| !node.volumes.is_empty()) {
            return Self::Managed;
        }
        let conflict = || {
            let finding = conflicts_with_tls(cx.spec).0.into_iter().next()?;
            Some(Blocked { cause: Cause::Refused, because: finding.message, hint: finding.hint })
        };
        Self::Clear(obstacles::foreign_files(nodes()).or_else(conflict))
    }
}

/// Plans without the default while the pool cannot take it.
pub(crate) fn stage(cx: &PlanContext<'_>, spec: &mut Cow<'_, Spec>) {
    let applies = match PoolMode::observed(cx) {
        PoolMode::Managed => true,
        PoolMode::Foreign => false,
        PoolMode::Clear(obstacle) => obstacle.is_none() && cx.intent.takes_new_defaults(),
    };
    if !applies {
        spec.to_mut().tls_stays = true;
    }
}

pub(super) fn announce(cx: &PlanContext<'_>, found: &mut Assessment) {
    let PoolMode::Clear(obstacle) = PoolMode::observed(cx) else { return };
    let (subject, change) = (steps::cluster(cx.spec), "turn on TLS".to_owned());
    if let Some(blocked) = obstacle {
        return found.add_step(blocked.step(&subject, Verb::Begin, change));
    }
    let impact = format!("{PAUSE}, with a certificate");
    NewDefault { subject, key: "tls", change, impact, keep: KEEP.to_owned() }.announce(cx, found);
}

pub(super) fn notice(cx: &PlanContext<'_>) -> Option<String> {
    matches!(PoolMode::observed(cx), PoolMode::Clear(_)).then(|| {
        let allow = cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]));
        format!("GlusterFS does not use TLS yet; {allow} turns it on, with one pause of all services")
    })
}
