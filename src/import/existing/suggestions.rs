//! Settings that bricklayer would derive for a new cluster. Import only recommends them, because they change how the
//! existing one behaves.

use super::SpecBuilder;
use crate::desired::timing::{self, FenceTimes, PING_TIMEOUT, Seconds};
use crate::desired::{HealGate, Resource};
use crate::model::Suggestion;
use crate::tools::pacemaker::pacemaker_duration;

impl SpecBuilder<'_> {
    pub(super) fn suggestions(&self) -> Vec<Suggestion> {
        let times = FenceTimes::new();
        let mut found = Vec::new();
        for (name, volume) in &self.spec.volumes {
            let now = volume.options.get(PING_TIMEOUT);
            let derived = timing::derived_ping_timeout(&self.spec, volume, &times);
            if let (Some(now), Some(derived)) = (now, derived)
                && timing::duration(now) != Some(derived)
            {
                found.push(format!("{PING_TIMEOUT} {} for volume {name} (now {now})", derived.as_secs()));
            }
        }
        for (name, service) in &self.spec.services {
            let is_replicated = service.redundant_volumes(&self.spec).next().is_some();
            if is_replicated && service.heal_gate == HealGate::Off {
                found
                    .push(format!("`healGate: strict` for service {name}, so that it never starts on a stale replica"));
            }
            let minimum = timing::min_io_timeout(&self.spec, service, &times);
            let is_short = |resource: &&Resource| {
                let operations = timing::operations(&self.spec, service, resource, &times);
                let shortest = operations.start.min(operations.stop).min(operations.monitor);
                !matches!(resource, Resource::Ip(_)) && minimum.is_some_and(|minimum| shortest < minimum)
            };
            if let Some(minimum) = minimum.filter(|_| service.resources.iter().any(|resource| is_short(&resource))) {
                let minimum = Seconds(minimum);
                found.push(format!("timeouts of at least {minimum} for the resources of service {name}"));
            }
        }
        found.extend(self.fencing_delay());
        let exceptions = self.spec.exceptions.keys();
        found.extend(exceptions.map(|rule| format!("review the exception `{rule}` in the spec")));
        if !self.spec.fence_devices.values().all(|device| device.secrets.is_empty()) {
            found.push(
                "passwords in files: `crm_resource --resource DEVICE --delete-parameter password` removes one from the \
                 CIB, and the next `bricklayer apply` stores it in a file on each node"
                    .to_owned(),
            );
        }
        found.into_iter().map(|text| Suggestion { file: None, line: None, text }).collect()
    }

    /// Suggests a fencing delay for a two-node cluster without one: both nodes could fence each other at the same time.
    fn fencing_delay(&self) -> Option<String> {
        timing::priority_fencing_delay(&self.spec, &FenceTimes::new())?;
        let by_priority = self.property("priority-fencing-delay").and_then(|delay| pacemaker_duration(&delay));
        (by_priority.unwrap_or_default().is_zero() && timing::device_delay(&self.spec).is_zero()).then(|| {
            "`pcmk_delay_max: 5s` in the options of each fence device, so that the nodes do not fence each other"
                .to_owned()
        })
    }
}
