//! Checks that `status` warns while Pacemaker would not fence, because a lockstep service then waits for a lost node.

use super::*;

#[test]
fn maintenance_mode_is_reported_as_a_risk_and_a_frozen_service_is_not() {
    let (spec, sim) = deployed();
    let run = |program, args: &str| {
        let output = sim.by_hand(&node(NODES[0]), program, &args.split(' ').collect::<Vec<_>>());
        assert!(output.success(), "{output:?}");
    };
    let warning = || status(&sim, &spec).because.into_iter().find(|why| why.contains("would hang service"));
    run("crm_attribute", "--name maintenance-mode --update true");
    assert!(warning().unwrap().contains("service freeze service01"));

    run("crm_attribute", "--name maintenance-mode --delete");
    fulfil(&sim, &spec, Some(Request::Freeze(spec.services.keys().next().unwrap().clone())));
    assert_eq!(warning(), None);
}
