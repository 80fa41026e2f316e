//! The state of Pacemaker as one member reports it: the DC, or else a member with quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::PlanContext;
use crate::desired::resources::mount::IMAGE_AGENT;
use crate::desired::{ServiceState, Spec};
use crate::model::{DrillRecord, MountName, NodeName, NodeQuery, Observed, ServiceName, UnknownReason, VolumeName};
use crate::tools::mount;
use crate::tools::pacemaker::grouping::{self, NewGroups};
use crate::tools::pacemaker::{self, Cib, MEASURED, PartitionState, ResourceState};
use crate::tools::xml::Element;

/// Whether Pacemaker has never run on any node.
pub(crate) fn is_new_cluster(cx: &PlanContext<'_>) -> bool {
    // `count` sends all queries in one round trip.
    cx.spec.nodes.keys().filter(|node| cx.query(node, &pacemaker::has_run()).known() != Some(&false)).count() == 0
}

#[derive(Clone, Debug)]
pub(crate) struct PacemakerState {
    /// The node that reported this Pacemaker state.
    pub(crate) node: NodeName,
    pub(crate) cib: Arc<Cib>,
    /// The runtime state from `crm_mon`: members, resources and failures.
    pub(crate) state: Arc<PartitionState>,
}

impl PacemakerState {
    /// The id of each resource that mounts `volume`, and where. An image has its volume on a path of its own.
    pub(crate) fn mount_points_of(&self, volume: &str) -> impl Iterator<Item = (&str, String)> {
        self.cib.mounts_of(volume).into_iter().filter_map(move |it| {
            let path = if mounts_image(it) {
                mount::below_image(&VolumeName::new(volume).ok()?).to_string()
            } else {
                self.cib.parameter(it.id(), "directory")?.to_owned()
            };
            Some((it.id(), path))
        })
    }

    /// Returns the state that the DC reports, if there is a DC. A member that has just joined may still answer from an
    /// outdated CIB. A change based on that CIB takes effect only there: with Pacemaker 2.1.5, one cluster had two
    /// configurations for minutes.
    pub(crate) fn observed(cx: &PlanContext<'_>) -> Observed<Self> {
        Observed::clone(&cx.cached(Self::assemble))
    }

    /// Queries members in turn until one reports a DC with quorum, then prefers the Pacemaker state from that DC.
    fn assemble(cx: &PlanContext<'_>) -> Observed<Self> {
        let first = Self::of_first_member(cx);
        let Observed::Known(pacemaker) = &first else { return first };
        let dc = cx.spec.nodes.keys().find(|node| pacemaker.state.dc.as_deref() == Some(node.as_str()));
        match dc.filter(|dc| **dc != pacemaker.node).map(|dc| Self::of_member(cx, dc)) {
            Some(Observed::Known(own)) if own.has_dc_with_quorum() => Observed::Known(own),
            Some(Observed::Unknown(UnknownReason::NotAsked)) => Observed::Unknown(UnknownReason::NotAsked),
            _ => first,
        }
    }

    /// The Pacemaker state from the first member that reports a DC and quorum, or else from the first that answers.
    fn of_first_member(cx: &PlanContext<'_>) -> Observed<Self> {
        let mut second_best = None;
        let mut off = None;
        let mut reasons = Vec::new();
        for node in cx.spec.nodes.keys() {
            match Self::of_member(cx, node) {
                Observed::Known(pacemaker) if pacemaker.has_dc_with_quorum() => return Observed::Known(pacemaker),
                Observed::Known(pacemaker) => second_best = second_best.or(Some(pacemaker)),
                Observed::Pending(condition) => off = off.or(Some(condition)),
                Observed::Unknown(UnknownReason::NotAsked) => return Observed::Unknown(UnknownReason::NotAsked),
                Observed::Unknown(why) => reasons.push(why),
            }
        }
        match (second_best, off, reasons.pop()) {
            (Some(pacemaker), ..) => Observed::Known(pacemaker),
            (None, Some(condition), _) => Observed::Pending(condition),
            (None, None, why) => Observed::Unknown(why.unwrap_or(UnknownReason::NotAsked)),
        }
    }

    fn of_member(cx: &PlanContext<'_>, node: &NodeName) -> Observed<Self> {
        match (cx.query(node, &pacemaker::cib()), cx.query(node, &pacemaker::state())) {
            (Observed::Known(cib), Observed::Known(state)) => {
                Observed::Known(Arc::new(Self { node: node.clone(), cib, state }.with_groups(cx.spec)))
            }
            (Observed::Unknown(UnknownReason::NotAsked), _) | (_, Observed::Unknown(UnknownReason::NotAsked)) => {
                Observed::Unknown(UnknownReason::NotAsked)
            }
            (Observed::Pending(condition), _) | (_, Observed::Pending(condition)) => Observed::Pending(condition),
            (Observed::Unknown(why), _) | (_, Observed::Unknown(why)) => Observed::Unknown(why),
        }
    }

    /// The node on which Pacemaker has started the resource `id`.
    pub(crate) fn node_running<'a>(&self, spec: &'a Spec, id: &str) -> Option<&'a NodeName> {
        let resource = self.state.resources.iter().find(|it| it.id == id && it.role == "Started" && !it.failed)?;
        spec.nodes.keys().find(|node| resource.on == [node.as_str()])
    }

    /// Shows the resources of an imported service as a group, also if only constraints join them so far. All planners
    /// then treat the service as adopted, and the next transaction creates its group.
    fn with_groups(mut self, spec: &Spec) -> Self {
        let is_ungrouped = |id: &String| {
            self.cib.top_level(id).is_some_and(|it| it.name == "primitive" && !pacemaker::is_fence_device(it))
        };
        let mut groups = NewGroups::new();
        for (name, service) in spec.present_services() {
            let ids = service.resources.iter().filter_map(|it| it.id().map(ToString::to_string));
            let members: Vec<String> = ids.filter(is_ungrouped).collect();
            if !members.is_empty() && self.cib.resource(name.as_str()).is_none() {
                groups.insert(name.to_string(), members);
            }
        }
        if !groups.is_empty() {
            Arc::make_mut(&mut self.cib).configuration = grouping::grouped(&self.cib.configuration, &groups).into();
        }
        for (id, members) in &groups {
            let resources = Arc::make_mut(&mut self.state).resources.iter_mut();
            resources.filter(|it| members.contains(&it.id)).for_each(|it| it.group = Some(id.clone()));
        }
        self
    }

    /// Whether there is a DC with quorum.
    pub(crate) fn has_dc_with_quorum(&self) -> bool {
        self.state.dc.is_some() && self.state.quorate
    }

    /// The services with `state: absent` that are still in the CIB. A frozen one is not removed.
    pub(crate) fn removed_services<'a>(&self, spec: &'a Spec) -> impl Iterator<Item = &'a ServiceName> {
        let absent = spec.services.iter().filter(|(_, service)| service.state == Some(ServiceState::Absent));
        let is_removed = |id: &str| self.cib.top_level(id).is_some() && !self.cib.is_frozen(id);
        absent.map(|(name, _)| name).filter(move |name| is_removed(name.as_str()))
    }

    /// The removed resources that Pacemaker has yet to stop.
    pub(crate) fn stopping_resources(&self) -> impl Iterator<Item = &ResourceState> {
        let is_removed = |it: &ResourceState| it.removed || self.cib.leaving.resources().any(|id| id == it.id);
        self.state.resources.iter().filter(move |it| is_removed(it) && it.active && it.managed && !it.blocked)
    }

    pub(crate) fn is_stopping_removed(&self) -> bool {
        self.stopping_resources().next().is_some()
    }

    /// Whether a service with `state: absent` still runs, before or after it was removed from the CIB.
    pub(crate) fn runs_removed_service(&self, spec: &Spec) -> bool {
        self.removed_services(spec).any(|name| !self.state.is_group_stopped(name.as_str()))
            || self.is_stopping_removed()
    }

    /// The query for [`Self::state`], for a wait that ends when members or resources have changed.
    pub(crate) fn state_query(&self) -> NodeQuery {
        NodeQuery { node: self.node.clone(), command: pacemaker::state().command }
    }

    /// The query for [`Self::cib`], for a wait that ends when a heal gate has opened.
    pub(crate) fn cib_query(&self) -> NodeQuery {
        NodeQuery { node: self.node.clone(), command: pacemaker::cib().command }
    }

    pub(crate) fn last_drill(&self, service: &ServiceName) -> Option<DrillRecord> {
        DrillRecord::parse(self.cib.own_property(&DrillRecord::property(service))?)
    }

    /// How long it took to fence each node, as measured by `fence test`.
    pub(crate) fn fence_times(&self) -> BTreeMap<NodeName, Duration> {
        let properties = self.cib.configuration.child("crm_config").into_iter().flat_map(|all| &all.children);
        let measured = properties.filter(|set| set.id() == MEASURED).flat_map(|set| set.each("nvpair"));
        let time = |pair: &Element| {
            let node = NodeName::new(pair.get("name")?.strip_prefix("fenced-")?).ok()?;
            Some((node, Duration::from_millis(pair.get("value")?.parse().ok()?)))
        };
        measured.filter_map(time).collect()
    }
}

/// Whether a mount in the CIB is that of an image, rather than of a volume.
pub(crate) fn mounts_image(mount: &Element) -> bool {
    mount.get("provider").zip(mount.get("type")) == Some(IMAGE_AGENT)
}

/// Whether `node` is known to be in standby.
pub(crate) fn is_standby(cx: &PlanContext<'_>, node: &NodeName) -> bool {
    cx.spec.has_manager()
        && PacemakerState::observed(cx).known().is_some_and(|pacemaker| pacemaker.cib.is_standby(node.as_str()))
}

/// The mounts of services that existed before bricklayer managed them. Their mount points stay as they are.
pub(crate) fn adopted_mounts<'a>(cx: &PlanContext<'a>) -> BTreeSet<&'a MountName> {
    let spec = cx.spec;
    let pacemaker = (!spec.services.is_empty()).then(|| PacemakerState::observed(cx));
    let Some(pacemaker) = pacemaker.as_ref().and_then(Observed::known) else { return BTreeSet::new() };
    let adopted = spec.present_services().filter(|(name, _)| pacemaker.cib.is_adopted(name.as_str()));
    adopted.flat_map(|(_, service)| service.mounts(&spec.mounts)).map(|(name, _)| name).collect()
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;
    use crate::model::{Answer, Facts, Intent, Output};
    use crate::tools::recorded_output;

    #[test]
    fn the_answer_of_the_dc_wins_over_that_of_the_first_node() {
        let text = include_bytes!("../../specs/postgres-ha.yaml").to_vec();
        let spec = crate::spec::from_bytes("postgres-ha.yaml", text).spec.unwrap();
        let intent = Intent::default();
        let [first, dc] = ["node01", "node02"].map(|name| NodeName::new(name).unwrap());
        let mut facts = Facts::default();
        let mut says = |node: &NodeName| {
            let mut answer = |command, output: Output| {
                facts.record(node, command, Answer::new(Ok(output), Timestamp::UNIX_EPOCH));
            };
            answer(pacemaker::cib().command, recorded_output::read("76-service-started/cibadmin-Q.txt"));
            answer(pacemaker::state().command, recorded_output::read("76-service-started/crm_mon.txt"));
            facts.clone()
        };
        let facts = says(&first);
        let cx = PlanContext::new(&spec, &facts, &intent);
        assert!(matches!(PacemakerState::observed(&cx), Observed::Unknown(UnknownReason::NotAsked)));
        assert!(cx.into_queries().contains_key(&dc));
        let facts = says(&dc);
        let cx = PlanContext::new(&spec, &facts, &intent);
        assert_eq!(PacemakerState::observed(&cx).known().map(|pacemaker| &pacemaker.node), Some(&dc));
    }
}
