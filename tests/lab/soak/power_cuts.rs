//! Tests twenty consecutive power cuts at random moments under load.

use crate::lab::timing::consecutive_power_cuts::consecutive_power_cuts;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn twenty_consecutive_power_cuts_under_load_lose_no_rows() {
    consecutive_power_cuts(20);
}
