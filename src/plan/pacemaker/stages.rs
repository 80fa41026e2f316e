//! Splits a change of Pacemaker's configuration in two stages if a new service's volume or database is not ready.
//!
//! Creating them takes seconds and may be blocked. The first stage configures everything else in the meantime.
//!
//! The second stage waits for the volume and the database, not for the first stage. If the first stage was not applied
//! by then, its changes are applied together with the service.
//!
//! A new service also waits until removed ones have stopped, because it may have their address or their data.
//!
//! While a node waits to be fenced, the first stage has only the fence devices, because nothing else may change.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::desired::conditions;
use crate::model::{Condition, PacemakerConfig, ServiceName, Verb};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, database};
use crate::plan::planner::Assessment;
use crate::tools::pacemaker::{self, ObjectChange};
use crate::tools::xml::Element;

/// One transaction that changes Pacemaker's configuration.
pub(crate) struct Stage {
    /// Pacemaker's configuration before this CIB transaction, as XML.
    pub(super) before: String,
    /// The same as `candidate`, as XML.
    pub(super) after: String,
    /// Pacemaker's configuration after this CIB transaction.
    pub(super) candidate: Element,
    /// The CIB objects that this transaction changes. Never empty.
    pub(super) changes: Vec<ObjectChange>,
    /// The new services left to a second CIB transaction, because their volume or database is not ready.
    pub(super) postponed: BTreeSet<ServiceName>,
    /// Whether Pacemaker's configuration matches the spec after this transaction.
    pub(super) is_last: bool,
    /// Whether this is the second CIB transaction, which adds the services whose volume or database was not ready.
    pub(super) is_second: bool,
    /// What the added services still wait for: that their volumes are usable, and that removed services have stopped.
    pub(super) awaited: Vec<Condition>,
}

/// Everything that the CIB transactions depend on. It rarely changes from one plan to the next.
#[derive(PartialEq, Eq)]
struct SplitInput {
    current: Arc<Element>,
    config: Arc<PacemakerConfig>,
    /// The services for the second transaction.
    later: BTreeSet<ServiceName>,
    awaited: Vec<Condition>,
    awaits_fencing: bool,
}

impl Stage {
    /// The verb in this CIB transaction's step ID. The last uses `Configure`, so that its ID is stable across plans.
    pub(super) fn verb(&self) -> Verb {
        if self.is_last { Verb::Configure } else { Verb::FirstConfigure }
    }

    /// The CIB transactions from `current` to `config`, without empty ones. New services that still lack their volume
    /// or database go into a second transaction.
    pub(super) fn split(
        cx: &PlanContext<'_>,
        pacemaker: Option<&PacemakerState>,
        current: &Arc<Element>,
        config: &Arc<PacemakerConfig>,
        found: &Assessment,
    ) -> Arc<Vec<Self>> {
        let later = later_services(cx, pacemaker, found);
        let mut awaited: Vec<_> = later.iter().flat_map(|service| awaited_volumes(cx, service, found)).collect();
        if !later.is_empty() && pacemaker.is_some_and(|pacemaker| pacemaker.runs_removed_service(cx.spec)) {
            awaited.push(conditions::removed_stopped(cx.spec));
        }
        let awaits_fencing = pacemaker.is_some_and(|it| it.state.members.iter().any(|member| member.unclean));
        let (current, config) = (Arc::clone(current), Arc::clone(config));
        let input = SplitInput { current, config, later, awaited, awaits_fencing };
        cx.memo().call(Self::split_uncached, input)
    }

    fn split_uncached(input: &SplitInput) -> Vec<Self> {
        let SplitInput { current, config, later, awaited, awaits_fencing } = input;
        let whole = pacemaker::candidate(current, config);
        if later.is_empty() && !awaits_fencing {
            return Self::single(current, whole);
        }
        let mut config = PacemakerConfig::clone(config);
        config.services.retain(|group| !later.contains(&group.id));
        for group in &mut config.services {
            group.relations.retain(|(_, other)| !later.contains(other));
        }
        if *awaits_fencing {
            config.frozen.extend(config.services.iter().map(|group| group.id.clone()));
            config.properties.clear();
        }
        let first = pacemaker::candidate(current, &config);
        let (awaited, is_second) = (awaited.clone(), !later.is_empty());
        let second = Self::between(&first, whole).map(|stage| Self { is_second, awaited, ..stage });
        let is_last = later.is_empty() && second.is_none();
        let first = Self::between(current, first).map(|stage| Self { postponed: later.clone(), is_last, ..stage });
        first.into_iter().chain(second).collect()
    }

    /// One CIB transaction from `current` to `candidate`, or none if they are equal.
    pub(crate) fn single(current: &Element, candidate: Element) -> Vec<Self> {
        Self::between(current, candidate).into_iter().collect()
    }

    fn between(before: &Element, candidate: Element) -> Option<Self> {
        let changes = pacemaker::changes(before, &candidate);
        (!changes.is_empty()).then(|| Self {
            before: before.to_string(),
            after: candidate.to_string(),
            changes,
            candidate,
            postponed: BTreeSet::new(),
            is_last: true,
            is_second: false,
            awaited: Vec::new(),
        })
    }
}

/// The new services whose volume or database is not ready, and the new ones that depend on them. Services already in
/// the CIB are never postponed, because a transaction without them would remove them.
fn later_services(
    cx: &PlanContext<'_>,
    pacemaker: Option<&PacemakerState>,
    found: &Assessment,
) -> BTreeSet<ServiceName> {
    let is_there =
        |name: &ServiceName| pacemaker.is_some_and(|pacemaker| pacemaker.cib.resource(name.as_str()).is_some());
    let must_wait = pacemaker.is_some_and(|pacemaker| pacemaker.runs_removed_service(cx.spec));
    let is_ready = |name| {
        awaited_volumes(cx, name, found).is_empty()
            && database::of(cx, name).is_none_or(|it| it.exists(cx, name))
            && !must_wait
    };
    let new: Vec<_> = cx.spec.present_services().filter(|(name, _)| !is_there(name)).collect();
    let mut later: BTreeSet<ServiceName> =
        new.iter().map(|(name, _)| *name).filter(|name| !is_ready(*name)).cloned().collect();
    while let Some(&(name, _)) =
        new.iter().find(|(name, it)| !later.contains(*name) && it.relations().any(|(_, other)| later.contains(other)))
    {
        later.insert(name.clone());
    }
    later
}

/// A "volume is usable" condition for each volume of `service` that the plan has yet to make usable, or whose state is
/// unknown. The service must wait for them, because Pacemaker does not retry a failed mount.
fn awaited_volumes(cx: &PlanContext<'_>, service: &ServiceName, found: &Assessment) -> Vec<Condition> {
    let usable = cx.spec.services[service].volumes(cx.spec).map(|(name, _)| conditions::volume_usable(name));
    usable.filter(|condition| found.is_planned(condition) || found.unknown.contains_key(condition)).collect()
}
