//! Mutation tests for the safety rules of single planners and requests. Each rule has a situation in which it blocks a
//! run. Without the rule, the same run must do harm.
//!
//! Random scenarios cover the rules for hazards (see `mutations`).

mod harm;
mod situations;

use std::time::Duration;

use super::failover::cluster::report_text;
use crate::model::Verdict;
use crate::plan::safety::Rule;
use crate::plan::safety::mutations::{Mutation, is_for_hazards, without};
use crate::transport::simulated::Schedule;
use situations::Situation;

const LIMIT: Duration = Duration::from_secs(120);

/// Returns the verdict, whether the harm was done, and the report.
fn run(Situation { cluster, request, harm }: &Situation) -> (Verdict, bool, String) {
    let after = cluster.clone();
    let report = after.reconcile(request.clone(), LIMIT, Schedule::none());
    after.pass(60);
    (report.verdict, harm.is_done(cluster, &after, &report), report_text(&report))
}

fn check(rule: Rule) -> Result<(), String> {
    let situation = situations::of(rule);
    let (verdict, is_harmed, report) = run(&situation);
    if verdict != Verdict::Blocked || is_harmed {
        return Err(format!("{rule:?} does not prevent the harm:\n{report}"));
    }
    let (_, is_harmed, report) = without(&Mutation::Rule(rule), || run(&situation));
    if is_harmed { Ok(()) } else { Err(format!("there is no harm without {rule:?}:\n{report}")) }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn each_rule_of_a_planner_or_request_prevents_harm() {
    let rules = Rule::ALL.iter().filter(|rule| !is_for_hazards(**rule));
    let failures: Vec<String> = rules.filter_map(|rule| check(*rule).err()).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
