//! Tests a power cut on Debian 13, with its newer versions of `GlusterFS`, Pacemaker and `PostgreSQL`.

use crate::lab::harness::{Lab, Release};
use crate::lab::timing::active_node_cut::survives_a_power_cut;
use crate::lab::timing::failover::NODES;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_power_cut_on_debian_13_loses_no_rows_and_the_service_fails_back_after_the_heal() {
    survives_a_power_cut(Lab::up_with(Release::Trixie, &NODES));
}
