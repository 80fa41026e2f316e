//! Checks the alerts and the dashboard in `contrib/`, also with a real Prometheus that scrapes a simulated cluster.

use std::collections::BTreeSet;
use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::binary::run_quickstart;
use crate::docs::{anchor, installed_manual, page, root};
use crate::watch::{BackgroundProcess, get, start_listening, wait_for};

const RULES: &str = "contrib/prometheus/rules.yml";

#[test]
fn every_alert_links_to_a_heading_of_the_installed_manual() {
    let (rules, machine) = (page(RULES), installed_manual());
    let links: Vec<&str> = rules.lines().filter_map(|line| line.trim().strip_prefix("runbook_url: ")).collect();
    assert_eq!(links.len(), rules.matches("- alert: ").count());
    for link in links {
        let (file, heading) = link.strip_prefix("file:///").and_then(|path| path.split_once('#')).expect(link);
        let text = fs::read_to_string(machine.path().join(file)).expect(link);
        assert!(
            text.lines().any(|line| line.starts_with('#') && anchor(line) == heading),
            "there is no heading {link}"
        );
    }
}

/// The queries of all panels of the dashboard.
fn dashboard_queries() -> Vec<String> {
    let dashboard: Value = serde_json::from_str(&page("contrib/grafana/bricklayer.json")).unwrap();
    let targets = dashboard["panels"].as_array().unwrap().iter().flat_map(|panel| panel["targets"].as_array().unwrap());
    targets.map(|target| target["expr"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn alerts_and_dashboard_use_only_documented_metrics() {
    let documented = page("docs/metrics.md");
    let text = page(RULES) + &dashboard_queries().join("\n");
    let words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
    let metrics: BTreeSet<&str> = words.filter(|word| word.starts_with("bricklayer_")).collect();
    assert!(metrics.len() > 10, "{metrics:?}");
    for metric in metrics {
        let name = metric.strip_suffix("_bucket").unwrap_or(metric);
        assert!(documented.contains(&format!("| `{name}` |")), "{name} is not documented");
    }
}

#[test]
#[ignore = "needs promtool"]
fn the_alerts_pass_their_unit_tests() {
    for args in [["check", "rules", "rules.yml"], ["test", "rules", "rules.test.yml"]] {
        let status = Command::new("promtool").args(args).current_dir(root().join("contrib/prometheus")).status();
        assert!(status.expect("promtool is installed").success(), "{args:?}");
    }
}

/// Starts Prometheus, which scrapes `target` each second and fires alerts at once. Returns its address.
fn start_prometheus(folder: &Path, target: &str) -> (BackgroundProcess, String) {
    let rules = page(RULES);
    let rules: Vec<&str> = rules.lines().filter(|line| !line.trim().starts_with("for: ")).collect();
    fs::write(folder.join("rules.yml"), rules.join("\n")).unwrap();
    let config = format!(
        "global: {{scrape_interval: 1s, evaluation_interval: 1s}}\nrule_files: [rules.yml]\n\
         scrape_configs: [{{job_name: bricklayer, static_configs: [{{targets: ['{target}']}}]}}]\n"
    );
    fs::write(folder.join("prometheus.yml"), config).unwrap();
    // The port is free again when Prometheus starts.
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let prometheus = Command::new("prometheus")
        .args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"])
        .arg(format!("--web.listen-address={address}"))
        .current_dir(folder)
        .stderr(Stdio::null())
        .spawn()
        .expect("Prometheus is installed");
    (BackgroundProcess(prometheus), address)
}

/// Runs a Prometheus query, and returns the HTTP response.
fn query(address: &str, query: &str) -> String {
    let encoded: Vec<String> = query.bytes().map(|byte| format!("%{byte:02x}")).collect();
    get(address, &format!("/api/v1/query?query={}", encoded.concat()), "")
}

#[test]
#[ignore = "needs Prometheus"]
fn prometheus_fires_an_alert_for_a_lost_node_and_answers_the_queries_of_the_dashboard() {
    let folder = tempfile::tempdir().unwrap();
    run_quickstart(folder.path(), 0, &["apply", "--yes"]);
    let (_watch, target) = start_listening(folder.path(), &["--listen", "127.0.0.1:0", "--no-token"]);
    let (_prometheus, address) = start_prometheus(folder.path(), &target);
    let lost = r#"ALERTS{alertname="BricklayerNodeUnreachable",node="node01",alertstate="firing"}"#;
    wait_for("node01", || query(&address, "bricklayer_node_reachable == 1"));
    assert!(!query(&address, lost).contains("quickstart"));
    run_quickstart(folder.path(), 0, &["simulate", "cut", "node01"]);
    wait_for("quickstart", || query(&address, lost));
    for expression in dashboard_queries() {
        // Each query has had a result at some time since the start: before the loss of the node, or after it.
        let ever = format!("count_over_time(({})[10m:1s])", expression.replace("$cluster", ".*"));
        wait_for(r#""value":"#, || format!("{ever}: {}", query(&address, &ever)));
    }
}
