//! Tests a failover of the service that was imported from rgmanager, with its init scripts.

use std::time::Duration;

use crate::lab::functional::migration::{SERVES, migrate};

/// The time limit for a failover. It is long because the import keeps cman's long token timeout.
const FAILS_OVER_WITHIN: Duration = Duration::from_secs(180);

/// An SQL query that returns 1 if the database `testdb` exists.
const COPIES: &str = "SELECT count(*) FROM pg_database WHERE datname = 'testdb'";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_imported_service_fails_over_and_moves_back() {
    let (lab, spec) = migrate();
    lab.psql("192.168.7.99", "CREATE DATABASE testdb");

    // pkill -9 corosync
    lab.sh("node01", "kill -9 $(pgrep -x corosync)");
    lab.wait_until_within(FAILS_OVER_WITHIN, "node02", SERVES);
    lab.wait_until_fenced("node02", "node01h");
    assert_eq!(lab.query_numbers("192.168.7.99", COPIES), [1].into());

    lab.wait_until_booted("node01");
    lab.apply(&spec).exits(0);
    lab.bricklayer(&["service", "relocate", "service01", "--to", "node01h", &spec]).exits(0);
    lab.sh("node01", SERVES);
    assert_eq!(lab.query_numbers("192.168.7.99", COPIES), [1].into());
    assert_eq!(lab.plan(&spec).code, 0);
}
