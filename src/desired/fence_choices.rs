//! The ways to fence that `validate` and `init` offer for a spec without any, each with its lines.

use std::fmt::Write;

use super::{Exception, Spec};
use crate::model::NodeName;

pub(crate) const IN_ONE_LINE: &str =
    "add `smartPlugs`, a `witness` or `fenceDevices`, or `fencing: {none: \"the reason\"}` if its data may be lost";
/// For a spec that needs fencing, but has turned it off or has no service.
pub(crate) const REQUIRED: &str = "add `smartPlugs`, a `witness` or `fenceDevices`, and leave out `fencing`";

/// Whether the error `no-fencing` applies. Other rules then omit that they need fencing.
pub(crate) fn is_open(spec: &Spec) -> bool {
    !spec.has_fencing()
        && spec.fencing.is_none()
        && !spec.exceptions.contains_key(&Exception::NoFencing)
        && spec.present_services().next().is_some()
}

/// The choice that needs no device which switches the power.
pub(crate) fn without_device(nodes: usize) -> (&'static str, &'static str) {
    if nodes > 2 {
        ("the watchdog of each node", "watchdog: {}")
    } else {
        ("a third small computer with SSH, and the watchdog of each node", "witness: {host: ADDRESS}")
    }
}

/// What each choice needs, and its lines.
pub(crate) fn all(nodes: &[&str]) -> [(&'static str, String); 3] {
    let for_each = |before: &str, after: &str| {
        let entries = nodes.iter().zip(1..).map(|(node, number)| format!("{node}: {before}{number}{after}"));
        entries.collect::<Vec<_>>().join(", ")
    };
    let (title, line) = without_device(nodes.len());
    [
        (
            "a Shelly or Tasmota plug with a power meter for each node",
            format!(
                "smartPlugs:\n  password: {{file: ./plugs.password}}\n  addresses: {{{}}}",
                for_each("ADDRESS", "")
            ),
        ),
        (title, line.to_owned()),
        (
            "a management controller; for a power switch or a hypervisor, see `bricklayer explain fenceDevices`",
            format!(
                "fenceDevices:\n  power:\n    agent: fence_ipmilan\n    \
                 options: {{username: USER, lanplus: \"1\"}}\n    secrets: {{password: {{file: ./fence.password}}}}\n    \
                 perNode: {{{}}}",
                for_each("{ip: ADDRESS", "}")
            ),
        ),
    ]
}

/// `none` is whether the spec may also turn fencing off.
pub(crate) fn hint(spec: &Spec, none: bool) -> String {
    let nodes: Vec<&str> = spec.nodes.keys().map(NodeName::as_str).collect();
    let off = none.then(|| ("no fencing, if the data may be lost", "fencing: {none: \"the reason\"}".to_owned()));
    let mut text = "add the lines for one of these".to_owned();
    for (title, lines) in all(&nodes).into_iter().chain(off) {
        _ = write!(text, "\n{title}:\n  {}", lines.replace('\n', "\n  "));
    }
    text
}
