//! Checks the fence devices that are smart plugs.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::plugs::PlugAgent;
use crate::desired::Spec;
use crate::desired::roles::SpecRules;
use crate::model::{Findings, SpecPath};

const CODE: &str = "smart-plug";

impl SpecRules for PlugAgent {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        let mut taken = BTreeMap::new();
        for (name, device) in spec.fence_devices.iter().filter(|(_, it)| it.is_smart_plug()) {
            let path = SpecPath::of(["fenceDevices"]).at(name);
            if !device.plugs.is_empty() {
                let hint =
                    "write `perNode: {node01: {ip: ADDRESS}}`; a device with several outlets also takes `outlet`";
                findings.error(path.at("plugs"), CODE, "smart plugs are listed in `perNode`", hint);
            }
            if !device.secrets.contains_key("password") && !device.options.contains_key("password_script") {
                let hint = "set one in each plug, and write `secrets: {password: {file: ./plugs.password}}`";
                findings.error(path.clone(), CODE, "without a password, anyone can switch the nodes off", hint);
            }
            for (node, own) in &device.per_node {
                let path = path.at("perNode").at(node);
                let option = |name: &str| own.get(name).or_else(|| device.options.get(name));
                if let Some(other) = taken.insert(node, name) {
                    let message = format!("{node} already has a smart plug in fence device {other}");
                    findings.error(path.clone(), CODE, message, "keep one; a node with two cords needs a power switch");
                }
                if let Some(address) = option("ip").filter(|it| !is_address(it)) {
                    let message = format!("`{}` is not the address of a plug", address.escape_debug());
                    findings.error(path.at("ip"), CODE, message, "write only its IP address or its host name");
                }
                let is_number = |it: &&String| it.parse::<u16>().is_ok_and(|n| n > 0 && n.to_string() == **it);
                for name in ["outlet", "ipport"].into_iter().filter(|it| option(it).is_some_and(|it| !is_number(&it))) {
                    findings.error(path.at(name), CODE, format!("`{name}` is not valid"), "write a number from 1");
                }
            }
        }
    }
}

/// The placeholder in the hints is none.
fn is_address(text: &str) -> bool {
    let is_name = text.chars().all(|c| c.is_ascii_alphanumeric() || ".-".contains(c))
        && text.chars().any(|c| c.is_ascii_alphabetic());
    text.parse::<IpAddr>().is_ok() || (is_name && !text.starts_with("ADDRESS"))
}
