//! Finds the ids that the resources of a service already have in Pacemaker.
//!
//! The spec alone can number similar resources only by their position. After one of them is removed, that would give
//! its id to the next one, and Pacemaker would restart both. So a resource without an `id` takes the id of the most
//! similar resource in the CIB.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::PlanContext;
use super::pacemaker::PacemakerState;
use crate::desired::{Resource, Service, Spec, pacemaker_ids};
use crate::model::{Agent, ResourceId, ServiceName};
use crate::tools::pacemaker::{self, Cib};
use crate::tools::xml::Element;

/// The parameters that say which address, mount or export a resource is. The others only configure it.
const IDENTIFYING: [&str; 2] = ["ip", "directory"];

/// The spec of `cx` with the ids of the running cluster.
pub(crate) fn deployed<'a>(cx: &PlanContext<'a>) -> Cow<'a, Spec> {
    let mut spec = Cow::Borrowed(cx.spec);
    if !cx.spec.services.is_empty()
        && let Some(pacemaker) = PacemakerState::observed(cx).known()
    {
        keep_deployed(&pacemaker.cib, &mut spec);
    }
    spec
}

/// Sets the `id` of all resources in each service whose ids in the CIB do not follow from their positions.
pub(super) fn keep_deployed(cib: &Cib, spec: &mut Cow<'_, Spec>) {
    let changed = spec.present_services().filter_map(|(name, service)| {
        let group = cib.top_level(name.as_str())?;
        let by_position = pacemaker_ids::members(name, service);
        let is_plain = pacemaker_ids::similar(name, service).values().all(|indices| indices.len() == 1);
        if is_plain && group.each("primitive").map(Element::id).eq(&by_position) {
            return None;
        }
        let ids = assign(spec, cib, name, service);
        (ids != by_position).then(|| (name.clone(), ids))
    });
    for (name, ids) in changed.collect::<Vec<_>>() {
        let Ok(ids) = ids.into_iter().map(ResourceId::new).collect::<Result<Vec<_>, _>>() else { continue };
        let resources = spec.to_mut().services.get_mut(&name).into_iter().flat_map(|it| &mut it.resources);
        resources.zip(ids).for_each(|(resource, id)| resource.set_id(id));
    }
}

/// The ids that may belong to another one of several similar resources, because the cluster has a CIB that cannot be
/// read now.
pub(super) fn unconfirmed(cx: &PlanContext<'_>) -> BTreeSet<String> {
    let mut ids = BTreeSet::new();
    for (name, service) in cx.spec.present_services() {
        let members = pacemaker_ids::members(name, service);
        let several = pacemaker_ids::similar(name, service).into_values().filter(|indices| indices.len() > 1);
        ids.extend(several.flatten().map(|index| members[index].clone()));
    }
    // `count` sends all queries in one round trip.
    let has_cib =
        || cx.spec.nodes.keys().filter(|node| cx.query(node, &pacemaker::has_run()).known() == Some(&true)).count() > 0;
    if !ids.is_empty() && has_cib() { ids } else { BTreeSet::new() }
}

/// The id of each resource of a service that exists in the CIB.
fn assign(spec: &Spec, cib: &Cib, name: &ServiceName, service: &Service) -> Vec<String> {
    let mut ids = pacemaker_ids::members(name, service);
    let existing = cib.top_level(name.as_str()).into_iter().flat_map(|group| group.each("primitive"));
    let existing: Vec<&Element> = existing.collect();
    let in_spec = spec.services.iter().flat_map(|(name, service)| pacemaker_ids::members(name, service));
    let mut taken: BTreeSet<String> = in_spec.chain(spec.services.keys().map(ToString::to_string)).collect();
    for (stem, indices) in pacemaker_ids::similar(name, service) {
        for index in &indices {
            taken.remove(&ids[*index]);
        }
        let is_candidate = |it: &&&Element| pacemaker_ids::has_stem(it.id(), &stem) && !taken.contains(it.id());
        let candidates: Vec<_> =
            existing.iter().filter(is_candidate).map(|it| (it.id(), AgentSettings::of(it))).collect();
        let desired: Vec<_> =
            indices.iter().map(|it| AgentSettings::desired(spec, name, &service.resources[*it])).collect();
        let found = pair(&stem, &desired, &candidates);
        taken.extend(found.values().map(|id| (*id).to_owned()));
        let mut free = (1..).map(|number| pacemaker_ids::numbered(&stem, number));
        for (position, index) in indices.into_iter().enumerate() {
            let new = || free.find(|id| !taken.contains(id) && cib.resource(id).is_none());
            if let Some(id) = found.get(&position).map(|id| (*id).to_owned()).or_else(new) {
                taken.insert(id.clone());
                ids[index] = id;
            }
        }
    }
    ids
}

/// Pairs desired resources with existing ones, the most similar first. Returns the ids by the index in `desired`.
fn pair<'a>(stem: &str, desired: &[AgentSettings], existing: &[(&'a str, AgentSettings)]) -> BTreeMap<usize, &'a str> {
    // Most resources are unchanged. Finding them first avoids comparing each with all others.
    let mut unchanged: BTreeMap<&AgentSettings, Vec<&str>> = BTreeMap::new();
    for (id, settings) in existing.iter().rev() {
        unchanged.entry(settings).or_default().push(id);
    }
    let same = |(index, settings)| Some((index, unchanged.get_mut(settings)?.pop()?));
    let mut found: BTreeMap<usize, &str> = desired.iter().enumerate().filter_map(same).collect();
    let mut used: BTreeSet<&str> = found.values().copied().collect();
    let mut pairs = Vec::new();
    for (index, settings) in desired.iter().enumerate().filter(|(index, _)| !found.contains_key(index)) {
        for (position, (id, other)) in existing.iter().enumerate().filter(|(_, (id, _))| !used.contains(id)) {
            let distance = settings.distance(other);
            // The id `web-nginx-2` may also be that of the unit `nginx-2`.
            if *id == stem || !distance.is_other_object || !distance.has_other_agent {
                pairs.push((distance, index, position, *id));
            }
        }
    }
    pairs.sort_unstable();
    for (_, index, _, id) in pairs {
        if !found.contains_key(&index) && used.insert(id) {
            found.insert(index, id);
        }
    }
    found
}

/// The agent and the parameters of a resource.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct AgentSettings {
    agent: String,
    parameters: BTreeMap<String, String>,
}

/// How much two resources differ. The first field counts most.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    is_other_object: bool,
    has_other_agent: bool,
    other_parameters: usize,
}

impl AgentSettings {
    fn of(resource: &Element) -> Self {
        let pairs = resource.each("instance_attributes").flat_map(|set| set.each("nvpair"));
        let parameters = pairs.filter_map(|pair| Some((pair.get("name")?.to_owned(), pair.get("value")?.to_owned())));
        Self { agent: resource.get("type").unwrap_or_default().to_owned(), parameters: parameters.collect() }
    }

    fn desired(spec: &Spec, service: &ServiceName, resource: &Resource) -> Self {
        let (Agent::Ocf(_, agent) | Agent::Systemd(agent) | Agent::Lsb(agent), parameters) =
            resource.settings().agent(spec.storage(), service);
        Self { agent, parameters }
    }

    fn distance(&self, other: &Self) -> Distance {
        let is_same = |name: &str| self.parameters.get(name) == other.parameters.get(name);
        let names: BTreeSet<&String> = self.parameters.keys().chain(other.parameters.keys()).collect();
        Distance {
            is_other_object: !IDENTIFYING.iter().any(|name| self.parameters.contains_key(*name) && is_same(name)),
            has_other_agent: self.agent != other.agent,
            other_parameters: names.into_iter().filter(|name| !is_same(name)).count(),
        }
    }
}
