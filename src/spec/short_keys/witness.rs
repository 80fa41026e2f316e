//! The key `witness`: a quorum device with TLS, and a watchdog. The key itself stays, because it has the login.

use super::{Expansion, ValuesAt, is_absent};
use crate::desired::Witness;
use crate::model::{ModuleName, SpecPath};
use crate::spec::yaml_deserializer;
use crate::spec::yaml_tree::YamlMap;

impl Expansion {
    pub(super) fn witness(&mut self, root: &mut YamlMap) {
        let Some(entry) = root.get("witness").cloned() else { return };
        let at = ValuesAt(&entry.at);
        if is_absent(&entry.value) {
            for key in ["quorumDevice", "watchdog"] {
                _ = root.add(at.entry(key, at.map([("state", at.word("absent"))])));
            }
            return;
        }
        // The reader reports the mistake.
        let Ok(Witness { host, .. }) = yaml_deserializer::read(&entry) else {
            return self.invalid.extend(["quorumDevice", "watchdog"].map(|key| SpecPath::of([key])));
        };
        if let Some(device) = root.remove("quorumDevice") {
            let (message, hint) = ("a `witness` is the quorum device of its cluster", "remove `quorumDevice`");
            self.error((&device.at, SpecPath::of(["quorumDevice"])), "two-quorum-devices", message.into(), hint.into());
        }
        _ = root
            .add(at.entry("quorumDevice", at.map([("host", at.word(host.as_str())), ("tls", at.word("required"))])));
        if let Some(watchdog) = at.map_in(root, "watchdog") {
            _ = watchdog.add(at.entry("module", at.word(ModuleName::AUTO)));
        }
    }
}
