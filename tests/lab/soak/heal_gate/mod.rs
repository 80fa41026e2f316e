//! Tests two replicas without lockstep, as adopted volumes have them. `tests/soak/heal-gate` runs these tests.

mod edge_cases;
mod lost_node;
mod ping_timeout;
mod slow_fencing;
mod two_faults;
