//! The fence agents that bricklayer puts on the nodes: its own for smart plugs, and those that a spec brings.

mod plug_rules;
mod plugs;

use std::collections::BTreeMap;

use crate::desired::roles::SpecRules;
use crate::desired::{Spec, conditions};
use crate::model::{Condition, Findings, SpecPath};
use crate::observed::PlanContext;
use crate::plan::files;
use crate::plan::planner::{Assessment, Planner};
use crate::tools::fencing::catalog;
use crate::tools::node;

pub(super) use plugs::{INSTALLATION, PlugAgent};

/// The agents in `program` of a fence device.
pub(super) struct OwnAgents;

/// The path of each agent on the nodes, with its text.
fn programs(spec: &Spec) -> BTreeMap<String, &str> {
    let devices = spec.fence_devices.values();
    devices.filter_map(|it| Some((catalog::path(it.agent.as_str()), it.program_text.as_deref()?))).collect()
}

impl SpecRules for OwnAgents {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        for (name, device) in spec.fence_devices.iter().filter(|(_, it)| it.program.is_some()) {
            let (agent, path) = (&device.agent, SpecPath::of(["fenceDevices", name.as_str(), "program"]));
            let mut earlier = spec.fence_devices.range(..name.clone());
            let other =
                earlier.find(|(_, it)| it.agent == *agent && it.program != device.program && it.program.is_some());
            if catalog::is_known(agent.as_str()) {
                let message = format!("`program` would replace {agent}, which comes with a package or with bricklayer");
                let hint = format!("remove `program`, or give your agent another name: `agent: {agent}_own`");
                findings.error(path, "fence-program", message, hint);
            } else if let Some((other, _)) = other {
                let message = format!("fence device {other} has another program for {agent}");
                findings.error(path, "fence-program", message, "give each program its own name in `agent`");
            }
        }
    }
}

impl Planner for OwnAgents {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for (path, text) in programs(cx.spec) {
            for name in cx.spec.nodes.keys() {
                files::ensure_text(cx, (&path, name), text, node::write_program, found);
            }
        }
    }
}

/// A node that does not answer gets its agents when it is back.
pub(super) fn requirements(cx: &PlanContext<'_>) -> Vec<Condition> {
    let programs = programs(cx.spec);
    let nodes = cx.spec.nodes.keys().filter(|name| cx.answers(name));
    let written = nodes.flat_map(|name| programs.keys().map(move |path| conditions::file_written(path, name)));
    written.chain(plugs::requirements(cx)).collect()
}
