//! Writes the lines that keep the cluster as it is, where bricklayer has a safer default.

use super::SpecBuilder;
use super::validity::REASON;
use crate::desired::{Exception, Profile, Resource, check_all};
use crate::features::database_storage;
use crate::model::{Finding, Severity, Suggestion};

impl SpecBuilder<'_> {
    /// Returns the advice to review these lines.
    pub(super) fn opt_out(&mut self) -> Vec<Suggestion> {
        let mut advice = Vec::new();
        for (name, volume) in self.spec.volumes.iter_mut().filter(|(_, volume)| volume.replica == Some(2)) {
            volume.lockstep = Some(false);
            advice
                .push(format!("lockstep or an arbiter for volume {name}, because two replicas can have a split-brain"));
        }
        for name in database_storage::without_profile(&self.spec) {
            advice.push(format!("remove `profile: none` from volume {name}, because its caches can lose writes"));
            self.spec.volumes.entry(name).and_modify(|volume| volume.profile = Some(Profile::None));
        }
        let errors = check_all(&self.spec).0.into_iter().filter(|finding| finding.severity == Severity::ErrorIfNew);
        advice.extend(errors.filter_map(|error| self.accept(&error)));
        let resources = self.spec.services.values().flat_map(|service| &service.resources);
        if resources.into_iter().any(|it| matches!(it, Resource::Ip(ip) if !ip.monitor_link)) {
            advice.push("remove `monitorLink: false`, so that a service leaves a node without a link".to_owned());
        }
        advice.into_iter().map(|text| Suggestion { file: None, line: None, text }).collect()
    }

    fn accept(&mut self, error: &Finding) -> Option<String> {
        let name = error.path.0.get(1).map_or("", String::as_str);
        match error.code {
            "plain-mount" => {
                self.spec.mounts.get_mut(name)?.refuses_image = true;
                Some(format!("an `image` for mount {name}, because a heal can bring back the old name of a file"))
            }
            "open-heal-gate" => {
                self.spec.services.get_mut(name)?.accept_data_loss = Some(REASON.to_owned());
                None
            }
            code => {
                self.spec.exceptions.insert(Exception::of(code)?, REASON.to_owned());
                None
            }
        }
    }
}
