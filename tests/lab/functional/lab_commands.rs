//! Tests `lab in`, on which all other tests depend.

use crate::lab::harness::Lab;

/// A shutdown and a resync both stop processes for a moment.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_command_that_the_node_stops_and_continues_ends_with_its_exit_code() {
    let lab = Lab::up(&["node01"]);
    let script = "(while sleep 1 && kill -CONT $$; do :; done) & kill -STOP $$; exit 7";
    lab.try_sh("node01", script).exits(7);
}
