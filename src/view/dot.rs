//! The graph of a plan for Graphviz. Each node is a step, and each edge is a condition that one step provides and
//! another requires.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::text::clean;
use crate::model::{Condition, Place, Plan, PlannedStep, StepId, StepState, Work};

/// Formats a plan in the DOT language.
#[must_use]
pub fn plan(plan: &Plan) -> String {
    let mut text = format!(
        "digraph {} {{\n  rankdir=LR;\n  node [shape=box, style=\"rounded,filled\", fontname=\"sans-serif\"];\n",
        quoted(plan.cluster.as_str())
    );
    for step in &plan.steps {
        let (id, label) = (quoted(&step.id.0), quoted(&label(step)));
        let _ = writeln!(text, "  {id} [label={label}, {}];", style(step));
    }
    for (provider, condition, dependent) in edges(plan) {
        let (from, to, tooltip) = (quoted(&provider.0), quoted(&dependent.0), quoted(&condition.to_string()));
        let _ = writeln!(text, "  {from} -> {to} [tooltip={tooltip}];");
    }
    text.push_str("}\n");
    text
}

fn label(step: &PlannedStep) -> String {
    let place = match &step.work {
        Work::Run(run) => match &run.place {
            Place::On(node) => node.to_string(),
            Place::AnyOf(nodes) => nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" or "),
        },
        Work::Wait(_) => "wait".to_owned(),
        Work::Blocked(blocked) => format!("blocked: {}", blocked.because),
    };
    format!("{}\n{place}", step.summary)
}

/// The Graphviz attributes of a step. The colour shows whether it can run. The border is dashed for a provisional step,
/// and thick for a disruptive or destructive one.
fn style(step: &PlannedStep) -> String {
    let colour = match (&step.state, &step.work) {
        (StepState::Blocked, _) | (_, Work::Blocked(_)) => "#f4b6b6",
        (StepState::BlockedBy(_), _) => "#e3e3e3",
        (_, Work::Wait(_)) => "#fff3bf",
        (StepState::Ready, _) => "#b7e4c7",
        (StepState::After(_), _) => "#d0e3f7",
    };
    let dashed = if step.provisional { ", style=\"rounded,filled,dashed\"" } else { "" };
    let thick = match &step.work {
        Work::Run(run) if run.risk != crate::model::Risk::Safe => ", penwidth=3",
        _ => "",
    };
    format!("fillcolor=\"{colour}\"{dashed}{thick}")
}

/// Returns each pair of steps with the condition that the first one provides and the second one requires.
fn edges(plan: &Plan) -> Vec<(&StepId, &Condition, &StepId)> {
    let mut providers: BTreeMap<&Condition, Vec<&StepId>> = BTreeMap::new();
    for step in &plan.steps {
        for condition in &step.provides {
            providers.entry(condition).or_default().push(&step.id);
        }
    }
    let mut edges = Vec::new();
    for step in &plan.steps {
        for condition in &step.requires {
            let from = providers.get(condition).into_iter().flatten();
            edges.extend(from.map(|provider| (*provider, condition, &step.id)));
        }
    }
    edges
}

fn quoted(text: &str) -> String {
    let lines: Vec<String> = text.lines().map(|line| clean(line).replace('\\', "\\\\").replace('"', "\\\"")).collect();
    format!("\"{}\"", lines.join("\\n"))
}

#[cfg(test)]
mod tests {
    use super::super::plan_text::tests::plan_with_every_step_type;
    use super::*;

    #[test]
    fn the_graph_has_a_node_for_each_step_and_an_edge_for_each_requirement() {
        insta::assert_snapshot!(plan(&plan_with_every_step_type()), @r##"
        digraph "cluster01" {
          rankdir=LR;
          node [shape=box, style="rounded,filled", fontname="sans-serif"];
          "unit/glusterd/node01/start" [label="start glusterd on node01\nnode01", fillcolor="#b7e4c7"];
          "volume/data00/create" [label="create volume data00 (replica 2)\nnode01 or node02", fillcolor="#d0e3f7", style="rounded,filled,dashed"];
          "volume/data00/heal" [label="heal of data00\nwait", fillcolor="#fff3bf"];
          "mount/gldata00/node02/replace" [label="mount data00 at /gldata00\nnode02", fillcolor="#d0e3f7", penwidth=3];
          "volume/data00/grow" [label="add brick node03m:/glvol00/brick to volume data00\nblocked: node03 cannot be reached: no route to host", fillcolor="#f4b6b6"];
          "volume/data00/set" [label="set options of data00\nnode01", fillcolor="#e3e3e3"];
          "unit/glusterd/node01/start" -> "volume/data00/create" [tooltip="unit glusterd on node01 is running"];
          "volume/data00/create" -> "volume/data00/heal" [tooltip="volume data00 is created"];
          "volume/data00/create" -> "mount/gldata00/node02/replace" [tooltip="volume data00 is created"];
          "volume/data00/grow" -> "volume/data00/set" [tooltip="volume data00 is grown"];
        }
        "##);
    }

    #[test]
    fn quotes_backslashes_and_line_breaks_are_escaped() {
        assert_eq!(quoted("a\"b\\\nc"), r#""a\"b\\\nc""#);
    }
}
