//! Repeats the test of a killed `apply` with other random moments.

use crate::lab::functional::interrupted::kill_and_reapply;
use crate::lab::harness::{random_number, seed};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_next_apply_completes_each_of_three_killed_deployments() {
    let seed = seed();
    (0..3).for_each(|round| kill_and_reapply(random_number(seed + round)));
}
