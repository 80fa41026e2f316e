//! Splits a change of the configuration in two if there is a new service whose database does not exist yet.
//!
//! Creating a database takes seconds and may be blocked. Fencing, heal gates and all other services do not wait for
//! that.
//!
//! The second stage waits for the database, not for the first stage. If the first stage was not applied by then, its
//! changes are applied together with the service.

use std::collections::BTreeSet;

use crate::model::{PacemakerConfig, ServiceName, Verb};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::postgresql;
use crate::tools::pacemaker::{self, ObjectChange};
use crate::tools::xml::Element;

/// One transaction that changes Pacemaker's configuration.
pub(super) struct Stage {
    /// The configuration before the transaction.
    pub(super) before: Element,
    /// The configuration after the transaction.
    pub(super) candidate: Element,
    /// What the transaction changes. Never empty.
    pub(super) changes: Vec<ObjectChange>,
    /// The services that only the second stage adds.
    pub(super) postponed: BTreeSet<ServiceName>,
    /// Whether this is the second stage, which only adds the postponed services.
    pub(super) is_second: bool,
}

impl Stage {
    /// Whether the configuration matches the spec after this stage.
    pub(super) fn is_last(&self) -> bool {
        self.postponed.is_empty()
    }

    /// The verb in this transaction's step ID. The last stage always uses `Configure`, so its ID is stable across
    /// plans.
    pub(super) fn verb(&self) -> Verb {
        if self.is_last() { Verb::Configure } else { Verb::FirstConfigure }
    }

    /// The CIB transactions from `current` to `config`, without empty ones. New services that still lack their database
    /// go into a second transaction.
    pub(super) fn split(
        cx: &PlanContext<'_>,
        pacemaker: Option<&PacemakerState>,
        current: &Element,
        config: &PacemakerConfig,
    ) -> Vec<Self> {
        let later = later_services(cx, pacemaker);
        let whole = pacemaker::candidate(current, config);
        if later.is_empty() {
            return Self::single(current, whole);
        }
        let mut config = config.clone();
        config.services.retain(|group| !later.contains(&group.id));
        let first = pacemaker::candidate(current, &config);
        let changes = pacemaker::changes(&first, &whole);
        let before = first.clone();
        let second = Self { before, changes, candidate: whole, postponed: BTreeSet::new(), is_second: true };
        let changes = pacemaker::changes(current, &first);
        let before = current.clone();
        let first = Self { before, changes, candidate: first, postponed: later, is_second: false };
        [first, second].into_iter().filter(|stage| !stage.changes.is_empty()).collect()
    }

    /// One CIB transaction from `current` to `candidate`, or none if they are equal.
    pub(super) fn single(current: &Element, candidate: Element) -> Vec<Self> {
        let changes = pacemaker::changes(current, &candidate);
        let before = current.clone();
        let stage = Self { before, candidate, changes, postponed: BTreeSet::new(), is_second: false };
        [stage].into_iter().filter(|stage| !stage.changes.is_empty()).collect()
    }
}

/// The new services whose database was not observed to exist. Services that Pacemaker has stay in every stage, or the
/// stage would remove them.
fn later_services(cx: &PlanContext<'_>, pacemaker: Option<&PacemakerState>) -> BTreeSet<ServiceName> {
    let is_there =
        |name: &ServiceName| pacemaker.is_some_and(|pacemaker| pacemaker.cib.resource(name.as_str()).is_some());
    let names = cx.spec.present_services().map(|(name, _)| name);
    names.filter(|name| !is_there(name) && !postgresql::database_exists(cx, name)).cloned().collect()
}
