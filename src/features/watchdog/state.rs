//! The state of watchdog fencing on each node, compared with the spec.

use std::collections::BTreeMap;
use std::time::Duration;

use super::sbd::{self, Sbd, SbdSettings};
use crate::desired::timing::Seconds;
use crate::model::{ModuleName, Next, NodeName, Observed};
use crate::observed::PlanContext;
use crate::observed::corosync::CorosyncState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::systemd_units::{self, COROSYNC, SBD};
use crate::tools::fencing::self_fencing;
use crate::tools::systemd::Unit;

pub(crate) struct NodeWatchdog {
    pub(crate) sbd: Sbd,
    pub(crate) unit: Unit,
    pub(crate) runs_corosync: bool,
    /// The settings that the spec asks for.
    pub(crate) desired: SbdSettings,
    /// The kernel module of the spec, unless it is loaded now and after a boot.
    pub(crate) missing_module: Option<ModuleName>,
}

impl NodeWatchdog {
    pub(crate) fn is_configured(&self) -> bool {
        self.unit.enabled && self.sbd.settings == self.desired
    }

    /// Whether sbd runs with the desired settings, and would after a boot.
    pub(crate) fn is_ready(&self) -> bool {
        self.is_configured() && self.unit.active() && !self.sbd.is_outdated
    }
}

pub(crate) struct WatchdogState<'a> {
    pub(crate) nodes: BTreeMap<&'a NodeName, Observed<NodeWatchdog>>,
    /// How long Pacemaker waits for a reset now. `None` if it does not rely on watchdogs, or does not answer.
    pub(crate) wait: Option<Duration>,
    /// The timeout that follows from the spec.
    timeout: Duration,
    /// Whether the nodes keep the timeouts that someone else has chosen.
    keeps_timeout: bool,
}

impl<'a> WatchdogState<'a> {
    /// `None` if the spec has no watchdog.
    pub(crate) fn observed(cx: &'a PlanContext<'a>) -> Option<Self> {
        let (watchdog, derived) = (cx.spec.watchdog.as_ref()?, cx.spec.watchdog_timeout()?);
        let is_adopted = CorosyncState::observed(cx).is_some_and(|state| state.is_adopted());
        let desired = |node, now: &SbdSettings, unit: &Unit| {
            let kept = (is_adopted && unit.enabled).then_some(now);
            let default = kept.map_or(sbd::DEFAULT_DEVICE, |now| now.device.as_str());
            SbdSettings {
                device: watchdog.device_of(node).map_or(default, |path| path.as_str()).to_owned(),
                timeout: kept.filter(|_| watchdog.timeout.is_none()).map_or(derived, |now| now.timeout),
            }
        };
        let of_node = |node| match (systemd_units::of_node(cx, node), cx.query(node, &sbd::query())) {
            (Observed::Known(units), Observed::Known(sbd)) => {
                let unit = units.get(SBD).cloned().unwrap_or_default();
                let (desired, runs_corosync) =
                    (desired(node, &sbd.settings, &unit), units.get(COROSYNC).is_some_and(Unit::active));
                let has_device = sbd.watchdogs.iter().any(|(path, _)| *path == desired.device);
                let missing_module =
                    watchdog.module_of(node).filter(|it| !has_device || sbd.module.as_ref() != Some(it)).cloned();
                Observed::Known(
                    NodeWatchdog { sbd: Sbd::clone(&sbd), unit, runs_corosync, desired, missing_module }.into(),
                )
            }
            (Observed::Unknown(why), _) | (_, Observed::Unknown(why)) => Observed::Unknown(why),
            (Observed::Pending(condition), _) | (_, Observed::Pending(condition)) => Observed::Pending(condition),
        };
        Some(Self {
            nodes: cx.spec.nodes.keys().map(|node| (node, of_node(node))).collect(),
            wait: PacemakerState::observed(cx)
                .known()
                .and_then(|pacemaker| self_fencing::configured_wait(&pacemaker.cib)),
            timeout: derived,
            keeps_timeout: is_adopted && watchdog.timeout.is_none(),
        })
    }

    pub(crate) fn known(&self) -> impl Iterator<Item = (&'a NodeName, &NodeWatchdog)> {
        self.nodes.iter().filter_map(|(name, node)| Some((*name, node.known()?)))
    }

    /// The wait that Pacemaker should have. `None` if it stays as it is.
    pub(crate) fn desired_wait(&self) -> Option<Duration> {
        let longest = self.known().map(|(_, node)| node.desired.timeout).fold(self.timeout, Duration::max);
        (self.wait.is_none() || !self.keeps_timeout).then(|| self_fencing::wait_for(longest))
    }

    /// Whether Pacemaker is to begin to rely on watchdogs, or to wait for them less long.
    pub(crate) fn shortens_wait(&self) -> bool {
        self.desired_wait().is_some_and(|desired| self.wait.is_none_or(|now| desired < now))
    }
}

/// A sentence for each node whose sbd runs, but would not work with the settings that the next boot reads.
pub(super) fn problems_at_boot(cx: &PlanContext<'_>) -> Vec<String> {
    let Some(state) = WatchdogState::observed(cx) else { return Vec::new() };
    let problem = |(name, node): (&NodeName, &NodeWatchdog)| {
        let (SbdSettings { device, timeout }, wait) = (&node.sbd.settings, state.wait?);
        let cause = if !node.sbd.watchdogs.iter().any(|(path, _)| path == device) && *device != node.desired.device {
            format!("the missing watchdog {device}")
        } else if let Some(module) = node.missing_module.as_ref().filter(|_| node.sbd.module.is_none()) {
            if sbd::is_auto(module) {
                "no driver for its watchdog".to_owned()
            } else {
                format!("no kernel module {module}")
            }
        } else if *timeout >= wait {
            format!("a timeout of {}, but Pacemaker waits only {}", Seconds(*timeout), Seconds(wait))
        } else if *timeout < node.desired.timeout.min(cx.spec.shortest_watchdog_timeout()) {
            format!("a timeout of only {}, which can reset the node that survives", Seconds(*timeout))
        } else {
            return None;
        };
        Some(format!("after a boot, sbd on {name} would start with {cause}: run {}", cx.suggest(Next::Apply)))
    };
    state.known().filter(|(_, node)| node.unit.active()).filter_map(problem).collect()
}
