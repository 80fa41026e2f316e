//! Makes models with a weaker protocol. A condition is removed by showing a rule facts in which it always holds.

use lockstep::{Action, Compares, Decision, Facts, RULES, Rule, decide};
use lockstep_model::{Model, Operation, Scenario, check_safety};

#[track_caller]
pub fn assert_unsafe(mut model: Model, scenarios: &[Scenario]) {
    assert!(scenarios.iter().any(|&scenario| check_safety(&mut model, scenario).is_err()), "the change is safe");
}

fn distorted(mut facts: Facts, distort: impl Fn(&mut Facts)) -> Facts {
    distort(&mut facts);
    facts
}

fn with_condition(name: &'static str, holds: impl Fn(&Rule, &Facts) -> bool + 'static) -> Model {
    assert!(RULES.iter().any(|rule| rule.name == name), "there is no rule {name}");
    Model::with_rules(move |facts| {
        let chosen = RULES.iter().find(|rule| if rule.name == name { holds(rule, facts) } else { (rule.holds)(facts) });
        Decision::new(facts, chosen.map(|rule| rule.action))
    })
}

pub fn without_rule(name: &'static str) -> Model {
    with_condition(name, |_, _| false)
}

/// Only this rule sees the distorted facts.
pub fn rule_sees(name: &'static str, distort: impl Fn(&mut Facts) + 'static) -> Model {
    with_condition(name, move |rule, facts| (rule.holds)(&distorted(*facts, &distort)))
}

pub fn all_rules_see(distort: impl Fn(&mut Facts) + 'static) -> Model {
    Model::with_rules(move |facts| decide(&distorted(*facts, &distort)))
}

/// Only this result follows from the distorted facts.
pub fn result_sees<T: Copy + 'static>(
    result: fn(&mut Decision) -> &mut T,
    distort: impl Fn(&mut Facts) + 'static,
) -> Model {
    Model::with_rules(move |facts| {
        let mut decision = decide(facts);
        *result(&mut decision) = *result(&mut Decision::new(&distorted(*facts, &distort), decision.action));
        decision
    })
}

pub fn overruled(change: impl Fn(&mut Decision) + 'static) -> Model {
    Model::with_rules(move |facts| {
        let mut decision = decide(facts);
        change(&mut decision);
        decision
    })
}

pub fn compares_all_instead_of(extent: Compares) -> Model {
    overruled(move |it| it.compares = if it.compares == extent { Compares::All } else { it.compares })
}

pub fn without(action: Action, operation: Operation) -> Model {
    let mut model = Model::with_rules(decide);
    model.omit(action, operation);
    model
}
