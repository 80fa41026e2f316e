//! Compares a fence device with the metadata of its agent. An agent ignores an unknown option silently, and then the
//! device fails when it is needed.

use crate::desired::FenceDevice;
use crate::model::{FenceDeviceName, Findings, SpecPath};
use crate::tools::pacemaker::Metadata;
use crate::tools::rgmanager::mappings::old_option;

pub(crate) fn check_fence_options(
    name: &FenceDeviceName,
    device: &FenceDevice,
    metadata: &Metadata,
    findings: &mut Findings,
) {
    let path = SpecPath::of(["fenceDevices"]).at(name);
    check_unknown(device, metadata, &path, findings);
    check_missing(device, metadata, &path, findings);
}

fn check_unknown(device: &FenceDevice, metadata: &Metadata, path: &SpecPath, findings: &mut Findings) {
    let agent = &device.agent;
    let known = |option: &str| option.starts_with("pcmk_") || metadata.parameters.contains_key(option);
    let common = device.options.keys().map(|option| (option, path.at("options").at(option)));
    let own = device.per_node.iter().flat_map(|(node, options)| {
        let path = path.at("perNode").at(node);
        options.keys().map(move |option| (option, path.at(option)))
    });
    let secret = device.secrets.keys().map(|option| (option, path.at("secrets").at(option)));
    for (option, path) in common.chain(own).chain(secret).filter(|(option, _)| !known(option)) {
        let all = format!("`{agent} -o metadata` lists its options");
        let hint = findings.did_you_mean(option, metadata.parameters.keys().map(String::as_str), all);
        findings.warn(path, "unknown-fence-option", format!("{agent} has no option `{option}`"), hint);
    }
}

fn check_missing(device: &FenceDevice, metadata: &Metadata, path: &SpecPath, findings: &mut Findings) {
    let is_given = |option: &str| {
        let per_node = || device.per_node.values().all(|options| options.contains_key(option));
        device.options.contains_key(option)
            || device.secrets.contains_key(option)
            || (!device.per_node.is_empty() && per_node())
            // `plugs` has these.
            || matches!(option, "port" | "plug" | "nodename" | "action")
    };
    for option in metadata.parameters.iter().filter(|(_, required)| **required).map(|(option, _)| option) {
        if !is_given(option) && !old_option(option).is_some_and(is_given) {
            let message = format!("{} requires the option `{option}`", device.agent);
            findings.warn(path.clone(), "missing-fence-option", message, format!("add `{option}` below `options`"));
        }
    }
}
