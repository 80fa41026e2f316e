//! Checks a cluster whose `corosync.conf` bricklayer did not write. The file, the key and the units stay as they are.

use super::conditions::{conf_written, has_first_cib, has_key, reloaded};
use super::members;
use crate::desired::subjects;
use crate::model::{Cause, Step, Verb};
use crate::observed::corosync::CorosyncState;
use crate::plan::planner::Assessment;
use crate::tools::corosync;

pub(super) fn assess(state: &CorosyncState<'_>, found: &mut Assessment) {
    for node in state.nodes.keys() {
        found.met(conf_written(node));
        found.met(has_key(node));
        found.met(has_first_cib(state.spec(), node));
    }
    found.met(reloaded(state.spec()));
    for (node, setting) in state.missing_settings() {
        let because = format!("bricklayer did not write {} on {node}, so it does not change it", corosync::CONF);
        let restart = if state.spec().quorum_device.is_some() { ", and restart corosync-qdevice" } else { "" };
        let hint = format!("set `{setting}` there on every node, then run `corosync-cfgtool -R` on one{restart}");
        let summary = format!("set {setting} in {} on {node}", corosync::CONF);
        let subject = subjects::file(corosync::CONF, node);
        found.add_step(Step::blocked(&subject, Verb::Write, summary, Cause::Refused, because, hint));
    }
    members::assess(state, found);
}
