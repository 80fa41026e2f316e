//! The commands for the watchdog in the runbook.

use super::sbd::{self, DEFAULT_DEVICE};
use crate::desired::Spec;
use crate::model::{Chapter, single_quoted};
use crate::report::runbook::step;

const DROP_INS: &str = "/etc/systemd/system/sbd.service.d";

pub(super) fn chapter(spec: &Spec) -> Option<Chapter> {
    let (watchdog, seconds) = (spec.watchdog.as_ref()?, spec.watchdog_timeout()?.as_secs());
    let intro = "The watchdog resets a node that loses quorum, so stop Pacemaker on all nodes before you stop Corosync on \
                 several. Show the settings of a working node; in an adopted cluster, they replace those below.";
    let mut steps = vec![step(intro, "a working node", ["grep ^SBD_ /etc/default/sbd".to_owned()])];
    for node in spec.nodes.keys() {
        let device = watchdog.device_of(node).map_or(DEFAULT_DEVICE, |path| path.as_str());
        let mut commands =
            vec![format!(r"printf 'SBD_WATCHDOG_DEV={device}\nSBD_WATCHDOG_TIMEOUT={seconds}\n' >>/etc/default/sbd")];
        if let Some(module) = watchdog.module_of(node).filter(|it| sbd::is_auto(it)) {
            let lines: Vec<String> = sbd::drop_in(module, device).lines().skip(1).map(single_quoted).collect();
            commands
                .push(format!(r"mkdir -p {DROP_INS} && printf '%s\n' {} >{DROP_INS}/bricklayer.conf", lines.join(" ")));
        } else if let Some(module) = watchdog.module_of(node) {
            commands.push(format!("modprobe {module} && mkdir -p {DROP_INS}"));
            commands
                .push(format!(r"printf '[Service]\nExecStartPre=-modprobe {module}\n' >{DROP_INS}/bricklayer.conf"));
        }
        commands.push("systemctl enable sbd".to_owned());
        let test = sbd::test_command(spec, node)?;
        let says = format!("Install sbd, and set it up while Corosync is stopped. `{test}` must then reset the node.");
        steps.push(step(says, node.as_str(), commands));
    }
    Some(Chapter { title: "Set up the watchdog on a new node".to_owned(), steps })
}
