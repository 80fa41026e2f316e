//! The commands for volumes in lockstep in the runbook.

use super::program::{attribute, recover};
use crate::desired::lockstep::{self, AGENT_FILE, SCRIPT_FILE, unit_file, unit_name};
use crate::desired::{Service, Spec};
use crate::model::{Chapter, Instruction, NodeName, ServiceName, VolumeName};
use crate::report::runbook::{ANY, command_line, step};
use crate::tools::gluster;
use crate::tools::node::runtime::Runtime;

pub(super) fn assumptions(spec: &Spec) -> Vec<Instruction> {
    let mut steps = Vec::new();
    for (name, _) in lockstep::volumes(spec).filter(|(_, volume)| volume.lockstep.is_none()) {
        let says = format!(
            "This runbook assumes that volume {name} runs in lockstep. If the unit is missing, write `lockstep: false` \
             in a copy of the spec, and print the runbook from that."
        );
        steps.push(step(says, "a node with a brick", [format!("systemctl status {}", unit_name(name.as_str()))]));
    }
    steps
}

pub(super) fn install(spec: &Spec, node: &NodeName, other: &NodeName) -> Vec<Instruction> {
    let mut steps = Vec::new();
    for name in lockstep::volumes_on(spec, node) {
        let says = format!(
            "Volume {name} resyncs only after the node has joined, so do not wait for it. Before the node joins, copy \
             {SCRIPT_FILE}, {}, {AGENT_FILE} and {} from {other}, and install nftables. In `ExecStart` of the \
             unit, swap the two nodes with their hosts, and invert the last argument. If the processors differ, take \
             `bricklayer-agent` from the package of bricklayer for this one.",
            Runtime::Agent.folder(),
            unit_file(name.as_str())
        );
        steps.push(step(says, node.as_str(), [format!("systemctl enable --now {}", unit_name(name.as_str()))]));
    }
    steps
}

/// The command that shows the report of each lockstep daemon.
pub(super) fn show_record(name: &VolumeName) -> String {
    format!("attrd_updater --query --all --name {}", attribute(name.as_str()))
}

pub(super) fn resync_volume(name: &VolumeName) -> Chapter {
    let record = "Show the report of each node. The fourth field is `both`, or the node with the only current replica. \
                  If the reports differ, the one with the higher number in the third field is right.";
    let start = "The resync needs the bricks, the lockstep daemon and Pacemaker on both nodes. Start them, and repeat \
                 the first step until both nodes report `both`. Never turn on the self-heal daemon.";
    let unit = unit_name(name.as_str());
    let commands = [command_line(&gluster::start(name.as_str(), true)), format!("systemctl start {unit} pacemaker")];
    let steps = vec![
        step(record, ANY, [show_record(name)]),
        step(start, "each node with a brick", commands),
        step("Show what the daemon has done.", "each node with a brick", [format!("journalctl --unit {unit}")]),
    ];
    Chapter { title: format!("Volume {name} is not healed"), steps }
}

/// The runbook chapter on what `service recover` does for lockstep volumes.
pub(super) fn recover_service(spec: &Spec, name: &ServiceName, service: &Service) -> Option<Chapter> {
    let commands: Vec<String> =
        lockstep::volumes_of(spec, service).map(|(it, _)| command_line(&recover(it.as_str()))).collect();
    let says = "Do this only if the other replica is lost, because changes that only it has are lost, too. First check \
                that the other node is off, and confirm it as described above. The service starts within seconds. If \
                the other node returns, its replica is overwritten.";
    let title = format!("Start service {name} from its only remaining lockstep replica");
    (!commands.is_empty()).then(|| Chapter { title, steps: vec![step(says, "the remaining node", commands)] })
}
