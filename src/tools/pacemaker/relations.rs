//! Reads and writes the constraints between two services: `after`, `with` and `apartFrom`.

use super::cib::{self, Cib, boolean, score};
use crate::model::{DesiredGroup, Relation, Score, ServiceName};
use crate::tools::xml::Element;

/// How much an adopted service avoids the node of another one. It keeps its own scores, which this has to outweigh.
const ADOPTED_AVOIDANCE: i32 = 50_000;

/// A constraint that a key of the spec can express.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dependency<'a> {
    pub dependent: &'a str,
    pub relation: Relation,
    pub other: &'a str,
}

impl<'a> Dependency<'a> {
    /// `None` also for a constraint that is optional or one-way, or that has roles or sets.
    #[must_use]
    pub fn of(constraint: &'a Element) -> Option<Self> {
        let (dependent, relation, other) = match (constraint.name.as_str(), constraint.get("score").map(score)) {
            ("rsc_order", None | Some(Some(Score::Always))) => ("then", Relation::After, "first"),
            ("rsc_colocation", Some(Some(Score::Always))) => ("rsc", Relation::With, "with-rsc"),
            ("rsc_colocation", Some(Some(Score::Points(..0)))) => ("rsc", Relation::ApartFrom, "with-rsc"),
            _ => return None,
        };
        let is_plain = |(name, value): (&String, &String)| match name.as_str() {
            "first-action" | "then-action" => value == "start",
            "rsc-role" | "with-rsc-role" => value == "Started",
            "kind" => value == "Mandatory",
            "symmetrical" => boolean(value) == Some(true),
            name => ["id", "score", "influence", dependent, other].contains(&name),
        };
        let found = Self { dependent: constraint.get(dependent)?, relation, other: constraint.get(other)? };
        (constraint.children.is_empty() && constraint.attributes.iter().all(is_plain)).then_some(found)
    }
}

/// The dependencies that bricklayer has configured. They differ from the spec until that is applied.
pub struct DependencyGraph<'a>(Vec<Dependency<'a>>);

impl<'a> DependencyGraph<'a> {
    #[must_use]
    pub fn of(cib: &'a Cib) -> Self {
        let mut all: Vec<_> =
            cib::constraints(&cib.configuration).filter_map(|it| Some((it.id(), Dependency::of(it)?))).collect();
        if !all.is_empty() {
            let owned = cib.owned();
            all.retain(|(id, _)| owned.contains(id));
        }
        Self(all.into_iter().map(|(_, dependency)| dependency).collect())
    }

    /// The services without which `service` does not run, the nearest first.
    #[must_use]
    pub fn needed_by(&self, service: &str) -> Vec<&'a str> {
        self.follow(service, |it| it.relation.needs_other().then_some((it.dependent, it.other)))
    }

    /// The services that do not run without `service`.
    #[must_use]
    pub fn dependents(&self, service: &str) -> Vec<&'a str> {
        self.follow(service, |it| it.relation.needs_other().then_some((it.other, it.dependent)))
    }

    /// The services on whose node `service` runs. The last one determines that node.
    #[must_use]
    pub fn leaders(&self, service: &str) -> Vec<&'a str> {
        self.follow(service, |it| (it.relation == Relation::With).then_some((it.dependent, it.other)))
    }

    /// The services that run on the node of `service`.
    #[must_use]
    pub fn followers(&self, service: &str) -> Vec<&'a str> {
        self.follow(service, |it| (it.relation == Relation::With).then_some((it.other, it.dependent)))
    }

    #[must_use]
    pub fn avoided_by(&self, service: &str) -> Vec<&'a str> {
        let own = self.0.iter().filter(|it| it.relation == Relation::ApartFrom && it.dependent == service);
        own.map(|it| it.other).collect()
    }

    fn follow(&self, start: &str, edge: fn(&Dependency<'a>) -> Option<(&'a str, &'a str)>) -> Vec<&'a str> {
        let (mut found, mut visited, mut next) = (Vec::new(), 0, Some(start));
        while let Some(current) = next {
            for (from, to) in self.0.iter().filter_map(edge) {
                if from == current && to != start && !found.contains(&to) {
                    found.push(to);
                }
            }
            next = found.get(visited).copied();
            visited += 1;
        }
        found
    }
}

#[must_use]
pub fn id(service: &ServiceName, relation: Relation, other: &ServiceName) -> String {
    format!("{service}-{}-{other}", relation.key())
}

/// Whether the service in `with` of `service` leaves a node on which `service` cannot run.
#[must_use]
pub fn moves_leader(cib: &Cib, service: &ServiceName) -> bool {
    cib::constraints(&cib.configuration)
        .any(|it| it.get("rsc") == Some(service.as_str()) && it.get("influence") == Some("true"))
}

/// The constraints for the dependencies of `group`. An adopted service keeps those that it has in `live`.
pub(super) fn constraints(live: &Element, group: &DesiredGroup) -> Vec<Element> {
    let existing = || cib::constraints(live).take_while(|_| group.adopted);
    let mut all: Vec<Element> =
        existing().filter(|it| Some(it.id()) == group.adopted_gateway_rule.as_deref()).cloned().collect();
    let (mut avoided, avoidance) = (0, if group.adopted { ADOPTED_AVOIDANCE } else { group.avoidance });
    for (relation, other) in &group.relations {
        let new = constraint(group, *relation, other, avoidance);
        let kept: Vec<&Element> =
            existing().filter(|it| **it != new && Dependency::of(it) == Dependency::of(&new)).collect();
        if kept.is_empty() {
            avoided += i32::from(*relation == Relation::ApartFrom);
            all.push(new);
        }
        all.extend(kept.into_iter().cloned());
    }
    all.extend((avoided > 0).then(|| base_score(&group.id, avoidance.saturating_mul(avoided))));
    all
}

fn constraint(group: &DesiredGroup, relation: Relation, other: &ServiceName, avoidance: i32) -> Element {
    let service = &group.id;
    let element = |name| Element::new(name).with("id", id(service, relation, other));
    // With influence, a service that fails moves the other one.
    let colocation = || {
        element("rsc_colocation")
            .with("rsc", service.as_str())
            .with("with-rsc", other.as_str())
            .with("influence", (group.moves_leader && relation == Relation::With).to_string())
    };
    match relation {
        Relation::After => element("rsc_order").with("first", other.as_str()).with("then", service.as_str()),
        Relation::With => colocation().with("score", "INFINITY"),
        Relation::ApartFrom => colocation().with("score", format!("-{avoidance}")),
    }
}

/// Raises the score of all nodes. Pacemaker would rather stop a failed member than move its group to a negative score.
fn base_score(service: &ServiceName, score: i32) -> Element {
    let element = |name| Element::new(name).with("id", format!("{service}-base-score-{name}"));
    let any_node = element("expression").with("attribute", "#uname").with("operation", "defined");
    let rule = element("rule").with("score", score.to_string()).with_children([any_node]);
    Element::new("rsc_location")
        .with("id", format!("{service}-base-score"))
        .with("rsc", service.as_str())
        .with_children([rule])
}
