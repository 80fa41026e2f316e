//! Imports the settings of sbd.

use std::collections::BTreeMap;
use std::time::Duration;

use super::SpecBuilder;
use crate::desired::sections::watchdog::WatchdogHardware;
use crate::desired::timing::Seconds;
use crate::features::watchdog::sbd::{self, Sbd};
use crate::model::{AbsPath, NodeName};
use crate::tools::fencing::self_fencing;

impl SpecBuilder<'_> {
    pub(super) fn watchdog_wait(&self) -> Option<Duration> {
        self_fencing::parse_wait(
            &self.property("fencing-watchdog-timeout").or_else(|| self.property(self_fencing::WAIT))?,
        )
    }

    /// Adds the devices and modules to the spec, and returns the other settings with the reason for the report. A
    /// `timeout` in the spec would also change how long Pacemaker waits.
    pub(super) fn watchdog(&mut self, nodes: &BTreeMap<NodeName, Sbd>) -> Vec<(String, String)> {
        let time = |name: String, now: Option<Duration>, derived: Option<Duration>| {
            let (now, derived) = now.zip(derived).filter(|(now, derived)| now != derived)?;
            let now = if now == Duration::MAX { "automatic".to_owned() } else { Seconds(now).to_string() };
            Some((name, format!("it stays {now}, but a new cluster would have {}", Seconds(derived))))
        };
        let mut omitted =
            Vec::from_iter(time("wait for the watchdog".to_owned(), self.watchdog_wait(), self.spec.watchdog_wait()));
        let timeout = self.spec.watchdog_timeout();
        let Some(watchdog) = &mut self.spec.watchdog else { return omitted };
        for (node, Sbd { settings, module, .. }) in nodes {
            omitted.extend(time(format!("watchdog timeout of {node}"), Some(settings.timeout), timeout));
            let mut own = WatchdogHardware { device: None, module: module.clone() };
            if !sbd::is_watchdog_device(&settings.device) {
                omitted.push((format!("watchdog of {node}"), format!("the spec does not accept {}", settings.device)));
            } else if settings.device != sbd::DEFAULT_DEVICE {
                own.device = AbsPath::new(settings.device.as_str()).ok();
            }
            watchdog.per_node.extend((own != WatchdogHardware::default()).then(|| (node.clone(), own)));
        }
        omitted
    }
}
