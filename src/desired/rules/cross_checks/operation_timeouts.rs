//! Checks the timeouts of operations. Files hang after the loss of a node, and an operation that times out meanwhile
//! can get a healthy node fenced.

use std::time::Duration;

use crate::desired::timing::{self, FenceTimes, Seconds};
use crate::desired::{FileAccess, Resource, Service, Spec, Timeouts};
use crate::model::{Findings, Interval, ServiceName, SpecPath};

/// Pacemaker's default operation timeout (Pacemaker Explained, "Resource Operations").
const PACEMAKER_DEFAULT: Duration = Duration::from_secs(20);

pub(super) fn check(
    spec: &Spec,
    (name, service): (&ServiceName, &Service),
    times: &FenceTimes,
    path: &SpecPath,
    findings: &mut Findings,
) {
    // Files hang for the longest ping-timeout of the volumes of the service.
    let ping_timeout = timing::longest_ping_timeout(spec, service, times);
    let io_minimum = ping_timeout.zip(timing::min_io_timeout(spec, service, times));
    for (index, resource) in service.resources.iter().enumerate() {
        let path = path.at("resources").at(index).at(resource.key()).at("timeouts");
        let Timeouts { start, stop, monitor } = resource.timeouts();
        for (key, configured) in [("start", start), ("stop", stop), ("monitor", monitor)] {
            let Some(configured) = configured else { continue };
            let timeout = ConfiguredTimeout { key, value: *configured, path: path.at(key) };
            match (resource.settings().file_access(), io_minimum) {
                (FileAccess::Always, Some((ping_timeout, minimum))) if timeout.is_shorter_than(minimum) => {
                    timeout.report_hanging_files(ping_timeout, minimum, Findings::error, findings);
                }
                (FileAccess::Possible, Some((ping_timeout, minimum))) if timeout.is_shorter_than(minimum) => {
                    timeout.report_hanging_files(ping_timeout, minimum, Findings::warn, findings);
                }
                _ => timeout.check_resource_minimum(resource, findings),
            }
        }
    }
    let longest = timing::longest_operation(spec, service, times);
    if let Some(window) = service.restart_window.filter(|window| window.duration() < longest) {
        let message = format!(
            "failures of service {name} are forgotten after {window}, but recovering from one may take {}",
            Seconds(longest)
        );
        let hint = format!("write {}s or more, or remove it", longest.as_secs());
        findings.error(path.at("restartWindow"), "short-restart-window", message, hint);
    }
}

/// Reports a finding, either as an error or as a warning.
type AddFinding = fn(&mut Findings, SpecPath, &'static str, String, String);

/// A start, stop or monitor timeout that the spec sets for a resource.
struct ConfiguredTimeout {
    key: &'static str,
    value: Interval,
    path: SpecPath,
}

impl ConfiguredTimeout {
    fn is_shorter_than(&self, minimum: Duration) -> bool {
        self.value.duration() < minimum
    }

    /// The end of a message: the consequence if the operation exceeds its timeout.
    fn outcome(&self) -> &'static str {
        match self.key {
            "stop" => "and Pacemaker fences a healthy node if a stop takes longer",
            "start" => "and a start that takes longer fails",
            _ => "and a healthy service moves if a monitor takes longer",
        }
    }

    fn report_hanging_files(
        self,
        ping_timeout: Duration,
        minimum: Duration,
        report: AddFinding,
        findings: &mut Findings,
    ) {
        let message = format!(
            "{} {} is shorter than 2 x {} ping-timeout + 20 s = {}: files can hang that long if a node is lost, {}",
            self.key,
            self.value,
            Seconds(ping_timeout),
            Seconds(minimum),
            self.outcome()
        );
        let hint = format!("remove it, or write {}s or more", minimum.as_secs());
        report(findings, self.path, "operation-timeout", message, hint);
    }

    /// Compares the timeout with the time that the resource needs even if no node is lost.
    fn check_resource_minimum(self, resource: &Resource, findings: &mut Findings) {
        let of_stop = if self.key == "stop" { resource.settings().min_stop() } else { None };
        let (minimum, reason) = of_stop.unwrap_or((PACEMAKER_DEFAULT, "any operation can take 20 s on a busy node"));
        if self.is_shorter_than(minimum) {
            let message = format!("{} {} is too short: {reason}, {}", self.key, self.value, self.outcome());
            let hint = format!("remove it, or write more than {}s", minimum.as_secs());
            findings.warn(self.path, "short-timeout", message, hint);
        }
    }
}
