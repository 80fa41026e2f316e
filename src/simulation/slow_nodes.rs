//! Checks that a run makes progress if an observation outlasts the renewal of its leases, or the leases themselves.

use std::time::Duration;

use super::harness::{ApplyOptions, Interference, RecordingTransport, apply, with_paused_clock};
use super::{cluster_gen, quickstart_spec};
use crate::model::{Allow, Verdict};
use crate::transport::simulated::Simulated;

#[test]
fn a_cluster_whose_nodes_answer_slowly_is_deployed() {
    for delay in [25, 70].map(Duration::from_secs) {
        let (spec, allow) = (&quickstart_spec(), &Allow::all());
        let sim = Simulated::new(cluster_gen::blank([spec])).follow_time();
        let transport = RecordingTransport::new(&sim, spec).with_interference(Interference::DelayReplies(delay));
        let options = ApplyOptions { spec, allow, owner: "first", limit: delay * 100, request: None, approval: None };
        let report = with_paused_clock(apply(&transport, &options, |_| ())).expect("there are no faults");
        assert_eq!(report.verdict, Verdict::UpToDate, "{delay:?}");
    }
}
