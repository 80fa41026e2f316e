//! Makes the imported spec valid, whatever the cluster looks like.
//!
//! A rule that the cluster breaks becomes an exception with a reason if that is possible. Otherwise, the object that
//! breaks it is left out of the spec.

use super::volumes::{option_id, volume_id};
use super::{ImportError, QUORUM_DEVICE, SpecBuilder, TOKEN, dependencies, fencing};
use crate::desired::{Exception, Resource, check_all};
use crate::model::{Finding, Severity};
use crate::spec;
use crate::tools::gluster_options::special::QUOTA;

/// The reason that import writes into the spec when it adds an exception to a validation rule.
pub(super) const REASON: &str = "as in the existing cluster";

/// The number of errors from which invalid objects are removed all at once. With fewer errors, they are removed one by
/// one, because one removal may make the other objects valid.
const MANY: usize = 20;

impl SpecBuilder<'_> {
    pub(super) fn keep_valid(&mut self) -> Result<(), ImportError> {
        // The rules would take long for a spec that cannot be read anyway.
        if spec::write(&self.spec, &Vec::new()).len() > spec::MAX_SIZE {
            return Err(self.error("the spec would be larger than 1 MiB, which is too large for one cluster", ""));
        }
        let is_error = |finding: &Finding| finding.severity == Severity::Error;
        loop {
            let errors: Vec<Finding> = check_all(&self.spec).0.into_iter().filter(is_error).collect();
            let Some(first) = errors.first() else { return Ok(()) };
            let accepted = |error: &Finding| {
                Exception::of(error.code).filter(|exception| !self.spec.exceptions.contains_key(exception))
            };
            let at_once = if errors.len() < MANY { 1 } else { errors.len() };
            // Without the objects that have to go, fewer exceptions may be needed.
            let (acceptable, others): (Vec<&Finding>, Vec<&Finding>) =
                errors.iter().partition(|error| accepted(error).is_some());
            if others.is_empty() {
                let exceptions = acceptable.into_iter().filter_map(|error| Exception::of(error.code));
                self.spec.exceptions.extend(exceptions.map(|exception| (exception, REASON.to_owned())));
            } else if others.into_iter().take(at_once).filter(|error| self.remove(error)).count() == 0 {
                let message = format!("the cluster does not give a valid spec: {}: {}", first.path, first.message);
                return Err(self.error(&message, first.hint.as_deref().unwrap_or_default()));
            }
        }
    }

    fn error(&self, message: &str, hint: &str) -> ImportError {
        ImportError {
            file: self.cib.or(self.volumes).map_or_else(String::new, |file| file.name.to_owned()),
            at: None,
            message: message.to_owned(),
            hint: hint.to_owned(),
        }
    }

    /// Removes the part of the imported spec, such as a volume, that failed validation. Returns whether it was found.
    fn remove(&mut self, error: &Finding) -> bool {
        let keys: Vec<&str> = error.path.0.iter().map(String::as_str).collect();
        let reason = format!("bricklayer does not accept it: {}", error.message);
        match keys[..] {
            ["volumes", volume, "options", option, ..] => {
                self.leave(&option_id(volume, option), reason);
                let volume = self.spec.volumes.iter_mut().find(|(name, _)| name.as_str() == volume);
                volume.is_some_and(|(_, volume)| volume.options.remove(option).is_some())
            }
            ["volumes", volume, "quota", directory] => {
                self.leave(&option_id(volume, QUOTA), format!("the limit of {directory} is not in the spec: {reason}"));
                self.spec.volumes.get_mut(volume).is_some_and(|volume| volume.quota.remove(directory).is_some())
            }
            ["poolOptions", option] => {
                for id in self.spec.volumes.keys().map(|name| option_id(name.as_str(), option)).collect::<Vec<_>>() {
                    self.leave(&id, &reason);
                }
                self.spec.pool_options.remove(option).is_some()
            }
            ["volumes", name, ..] => {
                self.leave(&volume_id(name), reason);
                self.spec.mounts.retain(|_, mount| mount.volume.as_str() != name);
                self.spec.volumes.remove(name).is_some()
            }
            ["mounts", name, ..] => self.spec.mounts.remove(name).is_some(),
            ["fenceDevices", name, "options", option, ..] => {
                self.leave(&fencing::option_id(name, option), reason);
                self.spec.fence_devices.get_mut(name).is_some_and(|device| device.options.remove(option).is_some())
            }
            ["fenceDevices", name, ..] => {
                self.leave(name, reason);
                self.spec.fence_devices.remove(name).is_some()
            }
            ["fenceLevels", node, ..] => self.spec.fence_levels.remove(node).is_some(),
            ["failoverDomains", name, ..] => {
                self.spec.services.values_mut().for_each(|service| {
                    service.failover_domain.take_if(|domain| domain.as_str() == name);
                });
                self.spec.failover_domains.remove(name).is_some()
            }
            ["services", name, key @ ("after" | "with" | "apartFrom" | "gateway")] => {
                self.leave(&dependencies::key_id(name, key), reason);
                self.spec.services.get_mut(name).is_some_and(|service| dependencies::remove(service, key))
            }
            ["services", name, ..] => {
                self.leave(name, reason);
                let Some(service) = self.spec.services.remove(name) else { return false };
                // Without its service, a mount would be mounted on all nodes.
                for resource in &service.resources {
                    if let Resource::Mount(mount) = resource {
                        self.spec.mounts.remove(&mount.name);
                    }
                }
                self.spec.failover_domains.remove(name);
                true
            }
            ["quorumDevice", ..] => {
                self.leave(QUORUM_DEVICE, reason);
                self.spec.quorum_device.take().is_some()
            }
            ["watchdog", ..] => self.spec.watchdog.take().is_some(),
            ["corosync", ..] => {
                self.leave(TOKEN, reason);
                self.spec.corosync.take().is_some()
            }
            _ => false,
        }
    }
}
