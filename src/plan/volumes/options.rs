//! The options of a volume: which to set, and which to reset because bricklayer set them earlier.

use std::collections::{BTreeMap, BTreeSet};

use crate::desired::timing::{self, FenceTimes, PING_TIMEOUT, TCP_TIMEOUT};
use crate::desired::{Spec, Volume, ipv6, lockstep};
use crate::model::{Cause, Difference, FieldKind, Findings, SpecPath, Step, Subject, Verb, VolumeName};
use crate::tools::gluster::{NOTHING_OWNED, OWNED_OPTIONS};
use crate::tools::gluster_options::special::{self, BITROT, DEEM_STATFS, INODE_QUOTA, QUOTA, SCRUB};
use crate::tools::gluster_options::{self};

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct OptionChanges {
    /// The options to set in one command. They include the option that lists the managed ones.
    pub(super) set: BTreeMap<String, String>,
    /// The changes that cannot be part of that command. `separate.rs` plans them.
    pub(super) separate: Vec<Difference>,
    /// The options to reset to their defaults, each with its current value.
    pub(super) reset: BTreeMap<String, String>,
    /// Sharding options that stay, although the spec asks for another value or for none.
    pub(super) sharding: Vec<Difference>,
    /// The differences to show for `set`. If there are none, the volume has all options already, and `set` only records
    /// which of them bricklayer manages.
    pub(super) why: Vec<Difference>,
}

/// The options that the spec asks for. A volume that Pacemaker's services use also gets a ping-timeout that fits
/// fencing, unless the spec has one.
///
/// A client checks for an unresponsive brick once per ping-timeout, so it disconnects after one to two ping-timeouts.
/// With the TCP timeout, which ends connections whose data is not acknowledged, it is one.
///
/// `times` is none while it is unknown how long fencing takes. Then a ping-timeout in `set` stays if it is above the
/// bound for devices that were not measured: it may have been set for a slower device.
pub(super) fn desired(
    spec: &Spec,
    volume: &Volume,
    times: Option<&FenceTimes>,
    set: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    let mut desired_options = volume.configured_options();
    // glusterd sets the address family of a new volume itself. It is managed only once it had to be restored.
    let was_changed = |(name, value): &(String, String)| {
        set.get(name).is_some_and(|now| now != value) || owned_options(set).contains(name.as_str())
    };
    desired_options.extend(ipv6::volume_option(&spec.nodes).filter(was_changed));
    if volume.uses_lockstep() {
        desired_options.extend(lockstep::OPTIONS.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let (name, never) = lockstep::NO_HEALTH_CHECK;
        desired_options.entry(name.to_owned()).or_insert_with(|| never.to_owned());
    }
    let unmeasured = FenceTimes::new();
    let Some(derived) = timing::derived_ping_timeout(spec, volume, times.unwrap_or(&unmeasured)) else {
        return desired_options;
    };
    if !volume.options.contains_key(PING_TIMEOUT) {
        let longer = |now: &&String| gluster_options::seconds(now).is_some_and(|now| now > derived.as_secs_f64());
        let kept = set.get(PING_TIMEOUT).filter(|_| times.is_none()).filter(longer).cloned();
        desired_options.insert(PING_TIMEOUT.to_owned(), kept.unwrap_or_else(|| derived.as_secs().to_string()));
    }
    if let Some(ping) = desired_options.get(PING_TIMEOUT).and_then(|ping| gluster_options::seconds(ping))
        && !volume.options.contains_key(TCP_TIMEOUT)
    {
        desired_options.insert(TCP_TIMEOUT.to_owned(), format!("{:.0}", ping.ceil()));
    }
    desired_options
}

/// Whether the ping-timeout is set already and becomes shorter.
pub(super) fn lowers_ping_timeout(new: &BTreeMap<String, String>, set: &BTreeMap<String, String>) -> bool {
    let seconds = |options: &BTreeMap<String, String>| gluster_options::seconds(options.get(PING_TIMEOUT)?);
    seconds(new).zip(seconds(set)).is_some_and(|(new, set)| new < set)
}

/// Whether the `new` options turn TLS on or off.
pub(super) fn switches_tls(new: &BTreeMap<String, String>, set: &BTreeMap<String, String>) -> bool {
    let is_on = gluster_options::is_on;
    special::TLS.iter().any(|name| new.contains_key(*name) && is_on(new, name) != is_on(set, name))
}

/// Computes which volume options to set or reset, from `desired_options` and the current options in `set`.
pub(super) fn changes(
    volume: &Volume,
    desired_options: &BTreeMap<String, String>,
    set: &BTreeMap<String, String>,
) -> OptionChanges {
    let mut changes = OptionChanges::default();
    for (name, value) in desired_options {
        changes.change_to(name, value, set);
    }
    for name in owned_options(set).into_iter().filter(|name| !desired_options.contains_key(*name)) {
        changes.remove(name, volume, set);
    }
    changes.take_out_special(volume);
    changes.update_owned_options(volume, desired_options, set);
    changes
}

/// The options that bricklayer has set earlier, according to the list in the volume.
fn owned_options(set: &BTreeMap<String, String>) -> BTreeSet<&str> {
    match set.get(OWNED_OPTIONS).map(String::as_str) {
        None | Some(NOTHING_OWNED) => BTreeSet::new(),
        Some(list) => list.split(';').collect(),
    }
}

/// Whether an option has to stay as it is, because it would change the sharding of a volume with shards.
fn is_fixed(name: &str, set: &BTreeMap<String, String>) -> bool {
    gluster_options::is_sharding(name) && gluster_options::is_sharded(set)
}

impl OptionChanges {
    /// Compares one option of the spec with the volume.
    fn change_to(&mut self, name: &str, value: &str, set: &BTreeMap<String, String>) {
        let default = gluster_options::default(name);
        // The spec of an existing cluster has to name these timeouts even if they have their defaults, because
        // bricklayer would derive others. glusterd refuses to turn off a feature that was never on.
        let may_be_unset = [PING_TIMEOUT, TCP_TIMEOUT, QUOTA, BITROT].contains(&name);
        let is_default = || default.is_some_and(|default| gluster_options::same(name, default, value));
        if may_be_unset && !set.contains_key(name) && is_default() {
            return;
        }
        let now = set.get(name).map(String::as_str).or_else(|| default.filter(|_| is_fixed(name, set)));
        match now {
            Some(now) if gluster_options::same(name, now, value) => {}
            Some(now) if is_fixed(name, set) => self.sharding.push(Difference::changed(name, now, value)),
            Some(now) => self.add(Difference::changed(name, now, value), value),
            None => self.add(Difference::new(name, value), value),
        }
    }

    /// Returns an option that the spec no longer has to the value that it has in a new volume.
    fn remove(&mut self, name: &str, volume: &Volume, set: &BTreeMap<String, String>) {
        // glusterd cannot reset an option `user.*`. It has no meaning for glusterd, so it may stay.
        let Some(now) = set.get(name).filter(|_| !name.starts_with("user.")) else { return };
        if is_fixed(name, set) {
            return self.sharding.push(Difference::removed(name, now));
        }
        let is_off = |feature| !gluster_options::is_on(set, feature);
        let initial = match name {
            _ if gluster_options::is_of_pool(name) || special::manual_change(name, now).is_some() => return,
            QUOTA | BITROT if is_off(name) => return,
            INODE_QUOTA | DEEM_STATFS | SCRUB if special::feature_of(name).is_some_and(is_off) => return,
            _ => special::implied(name, true).or(gluster_options::at_creation(name, volume.replica.is_some())),
        };
        match initial {
            None => _ = self.reset.insert(name.to_owned(), now.clone()),
            Some(initial) if gluster_options::same(name, now, initial) => {}
            Some(initial) => self.add(Difference::changed(name, now, initial), initial),
        }
    }

    fn add(&mut self, difference: Difference, value: &str) {
        self.set.insert(difference.field.clone(), value.to_owned());
        self.why.push(difference);
    }

    /// Moves the changes that `volume set` would refuse to `separate`. `pool_options.rs` plans the options of the pool.
    fn take_out_special(&mut self, volume: &Volume) {
        for change in std::mem::take(&mut self.why) {
            let (name, value) = (change.field.as_str(), change.to.as_deref().unwrap_or_default());
            // Without replicas, there is no command for granular heal.
            let is_alone = special::is_set_alone(name) && (name != special::GRANULAR_HEAL || volume.replica.is_some());
            let is_refused =
                special::misfit(name, value, volume.shape()).or_else(|| special::manual_change(name, value)).is_some();
            if gluster_options::is_of_pool(name) {
                self.set.remove(name);
            } else if is_alone || is_refused {
                self.set.remove(name);
                self.separate.push(change);
            } else {
                self.why.push(change);
            }
        }
    }

    /// Takes the change of the option `name` out of the common command, if there is one.
    pub(super) fn take(&mut self, name: &str) -> Option<Difference> {
        self.set.remove(name)?;
        Some(self.why.remove(self.why.iter().position(|change| change.field == name)?))
    }

    /// Updates the list of options that bricklayer manages.
    fn update_owned_options(
        &mut self,
        volume: &Volume,
        desired_options: &BTreeMap<String, String>,
        set: &BTreeMap<String, String>,
    ) {
        // An option stays on the list until it is reset. A reset that is not allowed now must not delay other options.
        let later = self.reset.keys().map(String::as_str).filter(|name| impact_of_reset(name, volume).is_some());
        let kept = self.sharding.iter().map(|option| option.field.as_str()).chain(later);
        let list: BTreeSet<&str> = desired_options.keys().map(String::as_str).chain(kept).collect();
        let list = list.into_iter().collect::<Vec<_>>().join(";");
        let list = if list.is_empty() { NOTHING_OWNED.to_owned() } else { list };
        let current = set.get(OWNED_OPTIONS).map_or(NOTHING_OWNED, String::as_str);
        if current == list {
            return;
        }
        let is_adopted = !set.contains_key(OWNED_OPTIONS) && self.separate.is_empty();
        if self.why.is_empty() && !is_adopted {
            // With other differences, this one would only repeat them.
            self.why.push(Difference::changed(OWNED_OPTIONS, current, &list).of_kind(FieldKind::Bookkeeping));
        }
        self.set.insert(OWNED_OPTIONS.to_owned(), list);
    }
}

/// Sharding cannot be changed. This adds a warning for an option that the spec no longer sets, and returns a blocked
/// step for one that it sets to another value. Without the option, clients see only the first shard of each file
/// (gluster/glusterfs#321).
pub(super) fn sharding(
    volume: &VolumeName,
    subject: &Subject,
    option: &Difference,
    findings: &mut Findings,
) -> Option<Step> {
    let Difference { field, from, to, .. } = option;
    let now = from.as_deref().unwrap_or_default();
    let hint = format!(
        "set `{field}: {now}` in `options` of volume {volume}; to change sharding, copy the files to a new volume"
    );
    let because = format!("volume {volume} is sharded, and after a change, clients could read large files truncated");
    let Some(to) = to else {
        let message =
            format!("{field} of volume {volume} stays `{now}`, although the spec no longer sets it: {because}");
        findings.warn(SpecPath::of(["volumes", volume.as_str()]), "sharding-stays", message, hint);
        return None;
    };
    let summary = format!("set {field} of volume {volume} to {to}");
    Some(Step::blocked(subject, Verb::Set, summary, Cause::Refused, because, hint).part(field))
}

/// What users notice when TLS is turned on or off.
pub(super) const TLS_IMPACT: &str = "clients lose access to the volume until they mount it again";

/// What users notice when an option returns to its default.
pub(super) fn impact_of_reset(name: &str, volume: &Volume) -> Option<&'static str> {
    match name {
        "auth.allow" | "auth.reject" | "auth.ssl-allow" => {
            Some("clients that are denied access now can mount the volume")
        }
        "client.ssl" | "server.ssl" => Some(TLS_IMPACT),
        QUOTA => Some("all limits of the volume are deleted"),
        BITROT => Some("corrupt files are no longer detected"),
        "cluster.quorum-type" | "cluster.quorum-count" if volume.may_diverge() => {
            Some("after a network partition, clients on both sides can write, which causes split-brain")
        }
        "features.read-only" | "features.worm" | "features.worm-file-level" => {
            Some("files that are protected now can be changed and deleted")
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_options_that_bricklayer_set_are_reset() {
        let mut volume = Volume::default();
        volume.options.insert("network.ping-timeout".into(), "20".into());
        let set = |pairs: &[(&str, &str)]| {
            pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect::<BTreeMap<_, _>>()
        };
        let first = changes(&volume, &volume.configured_options(), &set(&[("nfs.disable", "on")]));
        assert_eq!(first.set, set(&[("network.ping-timeout", "20"), (OWNED_OPTIONS, "network.ping-timeout")]));
        volume.options.clear();
        let now =
            set(&[("nfs.disable", "on"), ("network.ping-timeout", "20"), (OWNED_OPTIONS, "network.ping-timeout")]);
        let last = changes(&volume, &volume.configured_options(), &now);
        assert_eq!(last.reset, set(&[("network.ping-timeout", "20")]));
        assert_eq!(last.set, set(&[(OWNED_OPTIONS, NOTHING_OWNED)]));
        assert_eq!(
            changes(&volume, &volume.configured_options(), &set(&[("nfs.disable", "on")])),
            OptionChanges::default()
        );
    }

    #[test]
    fn adopting_a_volume_with_the_options_of_the_spec_changes_none_of_them() {
        let pairs = |pairs: &[(&str, &str)]| {
            pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect::<BTreeMap<_, _>>()
        };
        let desired_options = pairs(&[(PING_TIMEOUT, "42"), (TCP_TIMEOUT, "0"), ("auth.allow", "10.0.0.*")]);
        let adopted =
            changes(&Volume::default(), &desired_options, &pairs(&[("auth.allow", "10.0.0.*"), ("nfs.disable", "on")]));
        assert_eq!(adopted.why, []);
        assert_eq!(adopted.set.keys().collect::<Vec<_>>(), [OWNED_OPTIONS]);
        let edited = changes(&Volume::default(), &pairs(&[(PING_TIMEOUT, "30")]), &BTreeMap::new());
        assert_eq!(edited.why, [Difference::new(PING_TIMEOUT, "30")]);
    }

    #[test]
    fn sharding_stays_once_it_is_on() {
        let set = |pairs: &[(&str, &str)]| {
            pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect::<BTreeMap<_, _>>()
        };
        let volume = |options: &[(&str, &str)]| Volume { options: set(options), ..Volume::default() };
        let changed = |options: &[(&str, &str)], now: &[(&str, &str)]| {
            let volume = volume(options);
            changes(&volume, &volume.configured_options(), &set(now))
        };
        let sharded = [("features.shard", "on"), (OWNED_OPTIONS, "features.shard")];
        let omitted = changed(&[], &sharded);
        assert_eq!((omitted.set, omitted.reset), (BTreeMap::new(), BTreeMap::new()));
        assert_eq!(omitted.sharding, [Difference::removed("features.shard", "on")]);

        for (name, value) in [("features.shard", "off"), ("features.shard-block-size", "512MB")] {
            let edited = changed(&[("features.shard", "on"), (name, value)], &sharded);
            assert!(!edited.set.contains_key(name), "{edited:?}");
            assert_eq!(edited.sharding.iter().map(|option| option.field.as_str()).collect::<Vec<_>>(), [name]);
        }
        let same = changed(&[("features.shard", "enable"), ("features.shard-block-size", "65536KB")], &sharded);
        assert_eq!(same.sharding, []);
        // Existing files are not sharded, and stay readable.
        let begun = changed(&[("features.shard", "on"), ("features.shard-block-size", "512MB")], &[]);
        assert_eq!((begun.set.len(), begun.sharding.len()), (3, 0));
    }

    #[test]
    fn a_ping_timeout_for_a_slow_device_stays_while_its_fencing_time_is_unknown() {
        let text = include_str!("../../../specs/postgres-ha-tuned.yaml")
            .replace("replica: 2", "replica: 2\n    lockstep: false");
        let spec = crate::spec::from_bytes("t", text.into()).spec.unwrap();
        let volume = spec.volumes.values().next().unwrap();
        let ping = |times: Option<&FenceTimes>, set: Option<&str>| {
            let set = set.map(|value| (PING_TIMEOUT.to_owned(), value.to_owned())).into_iter().collect();
            desired(&spec, volume, times, &set).remove(PING_TIMEOUT).unwrap()
        };
        let measured: FenceTimes =
            spec.nodes.keys().map(|node| (node.clone(), std::time::Duration::from_secs(9))).collect();
        assert_eq!(ping(Some(&measured), Some("24")), "29");
        assert_eq!(ping(None, Some("29")), "29", "the cluster is off");
        assert_eq!(ping(None, Some("23")), "24");
        assert_eq!(ping(None, None), "24");
        assert_eq!(ping(Some(&FenceTimes::new()), Some("29")), "24", "it was measured and is quicker");
    }
}
