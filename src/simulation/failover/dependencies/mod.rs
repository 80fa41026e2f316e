//! Checks that services follow their dependencies through failures, requests and changes of the spec.

mod adoption;
mod monitors;
mod relations;
mod scheduler;

use std::time::Duration;

use super::cluster::{Cluster, SMALL, assert_shows, report_text};
use crate::model::{Health, Request, Verdict};

/// The service `app`. Its name comes before `db`, so no order follows from the names.
fn app(keys: &str) -> String {
    format!(
        "  app: {{{keys}, resources: [{{ip: {{address: 192.168.7.97/24}}}}, {{ip: {{address: 192.168.7.98/24}}}}]}}\n"
    )
}

fn deployed(keys: &str) -> Cluster {
    Cluster::deployed(&format!("{SMALL}{}", app(keys)))
}

fn peer(node: &str) -> &'static str {
    if node == "node01" { "node02" } else { "node01" }
}

impl Cluster {
    /// The node of a resource, and when it has started there.
    fn started(&self, id: &str) -> Option<(String, u64)> {
        self.sim
            .world()
            .nodes
            .iter()
            .find_map(|(name, node)| Some((name.to_string(), node.resources.get(id)?.since_ms)))
    }

    #[track_caller]
    fn host(&self, id: &str) -> String {
        self.started(id).unwrap_or_else(|| panic!("{id} is stopped\n{}", self.status_text())).0
    }

    /// Ends a resource, and lets it fail to start on that node.
    fn break_resource(&self, id: &str) {
        self.change_node(&self.host(id), |node| {
            node.broken.insert(id.to_owned(), "simulated failure".to_owned());
            node.resources.remove(id);
        });
        self.pass(90);
    }

    #[track_caller]
    fn completes(&self, request: Request) {
        let report = self.request(request);
        assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    }

    #[track_caller]
    fn refuses(&self, request: Request, parts: &[&str]) {
        let report = self.request(request);
        let is_prompt = report.done.is_empty() && report.took < Duration::from_secs(10);
        assert!(report.verdict == Verdict::Blocked && is_prompt, "{}", report_text(&report));
        assert_shows(&report_text(&report), parts);
    }

    #[track_caller]
    fn is_well(&self) {
        assert_eq!(self.status().health, Health::Healthy, "{}", self.status_text());
        assert!(self.plan().is_empty(), "{}", self.plan_text());
    }
}
