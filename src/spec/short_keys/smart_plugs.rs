//! The section `smartPlugs`: a fence device with bricklayer's agent, and an address for each node.

use super::{Expansion, ValuesAt, is_absent};
use crate::desired::sections::fencing::{FenceDevice, SmartPlugs};
use crate::model::SpecPath;
use crate::spec::yaml_tree::{YamlEntry, YamlMap, YamlNode, YamlValue};

const KEY: &str = "smartPlugs";
const DEVICE: &str = "smart-plug";

impl Expansion {
    pub(super) fn smart_plugs(&mut self, root: &mut YamlMap) {
        let Some(entry) = root.remove(KEY) else { return };
        let at = ValuesAt(&entry.at);
        let device = if is_absent(&entry.value) { Some(entry.value.clone()) } else { self.plug_device(&entry) };
        let Some(device) = device else { return self.invalid.push(SpecPath::of(["fenceDevices", DEVICE])) };
        if at.map_in(root, "fenceDevices").is_some_and(|all| all.add(at.entry(DEVICE, device)).is_err()) {
            let message = format!("`{KEY}` stands for the fence device `{DEVICE}`, which `fenceDevices` has too");
            self.error((at.0, SpecPath::of([KEY])), "smart-plug", message, "remove one of them".to_owned());
        }
    }

    fn plug_device(&mut self, entry: &YamlEntry) -> Option<YamlNode> {
        self.read::<SmartPlugs>(SpecPath::of([KEY]), entry)?;
        let at = ValuesAt(&entry.at);
        let mut per_node = YamlMap::default();
        for address in entry.value.get("addresses")?.entries() {
            let value = ValuesAt(address.value_position()).map([("ip", address.value.clone())]);
            _ = per_node.add(YamlEntry { value, ..address.clone() });
        }
        Some(at.map([
            ("agent", at.word(FenceDevice::SMART_PLUG)),
            ("secrets", at.map([("password", entry.value.get("password")?.clone())])),
            ("perNode", at.node(YamlValue::Map(per_node))),
        ]))
    }
}
