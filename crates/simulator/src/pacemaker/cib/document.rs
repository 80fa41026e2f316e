//! Renders the CIB as `cibadmin -Q` prints it: header, configuration and status.

use super::state::{CibCopy, CibNodeState, Op, OperationHistory, OperationKind, rc};
use super::xml::{Attribute, Printer};
use crate::corosync::quorum;
use crate::pacemaker::partition;
use crate::world::timestamps;
use crate::{NodeName, World};

#[must_use]
pub fn document(world: &World, at: &NodeName, cib: &CibCopy) -> String {
    let (admin_epoch, epoch, num_updates) = cib.version;
    let written = cib.written_ms.map(|written_ms| timestamps::long(world, at, written_ms));
    let dc = partition::dc_of(world, at).filter(|_| !cib.status.is_empty());
    let dc_id = dc.map(|dc| partition::id_of(world, at, &dc));
    let quorate = u8::from(quorum::has_votes(world, at));
    let is_3_0_2 = world.nodes[at].version_of("pacemaker").is_some_and(|version| version.starts_with("3.0.2"));
    let feature_set = if is_3_0_2 { "3.20.5" } else { "3.16.1" };
    let mut header: Vec<Attribute<'_>> = vec![
        ("crm_feature_set", &feature_set),
        ("validate-with", &"pacemaker-3.9"),
        ("epoch", &epoch),
        ("num_updates", &num_updates),
        ("admin_epoch", &admin_epoch),
    ];
    if let Some(written) = &written {
        header.push(("cib-last-written", written));
        header.push(("update-origin", &cib.origin));
        header.push(("update-client", &cib.client));
        header.push(("update-user", &cib.user));
    }
    if let Some(dc_id) = &dc_id {
        header.push(("have-quorum", &quorate));
        header.push(("dc-uuid", dc_id));
    }
    let mut xml = Printer::default();
    xml.element("cib", &header, |xml| {
        xml.text += cib.configuration.printed();
        xml.element("status", &[], |xml| {
            for (node, state) in &cib.status {
                NodeStatus { world, at, node }.print(xml, state);
            }
        });
    });
    xml.text
}

/// The part of the status section about `node`, as `at` shows it.
struct NodeStatus<'a> {
    world: &'a World,
    at: &'a NodeName,
    node: &'a NodeName,
}

impl NodeStatus<'_> {
    fn print(&self, xml: &mut Printer, state: &CibNodeState) {
        let id = partition::id_of(self.world, self.at, self.node);
        let role = |is: bool| if is { "member" } else { "down" };
        let attributes: &[Attribute<'_>] = &[
            ("id", &id),
            ("uname", self.node),
            ("in_ccm", &state.in_ccm),
            ("crmd", &if state.online { "online" } else { "offline" }),
            ("crm-debug-origin", &"do_state_transition"),
            ("join", &role(state.member && state.online)),
            ("expected", &role(state.expected)),
        ];
        if !state.member {
            return xml.leaf("node_state", attributes);
        }
        xml.element("node_state", attributes, |xml| {
            xml.element("lrm", &[("id", &id)], |xml| {
                xml.element("lrm_resources", &[], |xml| {
                    state.history.iter().for_each(|(resource, history)| self.resource(xml, resource, history));
                });
            });
            xml.element("transient_attributes", &[("id", &id)], |xml| transient_attributes(xml, id, state));
        });
    }

    fn resource(&self, xml: &mut Printer, id: &str, history: &OperationHistory) {
        let parts: Vec<&str> = history.agent.split(':').collect();
        let attributes: &[Attribute<'_>] = match parts.as_slice() {
            [class, provider, kind] => &[("id", &id), ("type", kind), ("class", class), ("provider", provider)],
            [class, kind] => &[("id", &id), ("type", kind), ("class", class)],
            _ => &[("id", &id), ("type", &""), ("class", &"")],
        };
        xml.element("lrm_resource", attributes, |xml| {
            if let Some(op) = &history.failure {
                self.operation(xml, id, op, "last_failure_0", history);
            }
            if let Some(op) = &history.last {
                self.operation(xml, id, op, "last_0", history);
            }
            if let Some(op) = &history.monitor {
                self.operation(xml, id, op, &format!("monitor_{}", op.interval_ms), history);
            }
        });
    }

    fn operation(&self, xml: &mut Printer, id: &str, op: &Op, name: &str, history: &OperationHistory) {
        let rc = op.rc.unwrap_or(193);
        let expected = if op.task == OperationKind::Probe { rc::STOPPED } else { rc::OK };
        let (status, _) = op.execution();
        let key = format!("{}:1:{expected}:00000000-0000-4000-8000-000000000001", op.call);
        xml.leaf(
            "lrm_rsc_op",
            &[
                ("id", &format_args!("{id}_{name}")),
                ("operation_key", &format_args!("{id}_{}_{}", op.task.name(), op.interval_ms)),
                ("operation", &op.task.name()),
                ("crm-debug-origin", &"do_update_resource"),
                ("crm_feature_set", &"3.16.1"),
                ("transition-key", &key),
                ("transition-magic", &format_args!("{status}:{rc};{key}")),
                ("exit-reason", &op.reason),
                ("on_node", self.node),
                ("call-id", &if op.rc.is_some() { i64::from(op.call) } else { -1 }),
                ("rc-code", &rc),
                ("op-status", &status),
                ("interval", &op.interval_ms),
                ("last-rc-change", &timestamps::seconds(self.world, self.at, op.at_ms)),
                ("exec-time", &op.took_ms),
                ("queue-time", &0),
                ("op-digest", &format_args!("{0}{0}", history.digest)),
            ],
        );
    }
}

fn transient_attributes(xml: &mut Printer, node_id: u32, state: &CibNodeState) {
    let set = format!("status-{node_id}");
    xml.element("instance_attributes", &[("id", &set)], |xml| {
        for (name, value) in &state.attributes {
            let id = format!("{set}-{}", name.replace('#', "."));
            xml.leaf("nvpair", &[("id", &id), ("name", name), ("value", value)]);
        }
    });
}
