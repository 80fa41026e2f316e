//! The names that only runs show: exit codes, metrics, routes, and the JSON formats without a schema.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Output;

use serde_json::Value;

use super::{Surface, json, sources};
use crate::binary::{QUICKSTART, run, run_quickstart};
use crate::watch::{get, lockstep_metrics, start_listening, wait_for};

/// Takes a simulated cluster from its deployment to the loss of all nodes.
pub fn add(surface: &mut Surface) {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = Recorder { state: folder.path(), surface };
    cluster.deploy();
    cluster.observe("healthy");
    cluster.watch_failover();
    cluster.simulate("pass 5m");
    cluster.run("healthy", "service disable db");
    // After a mere cut, fencing would boot the node again while a slow machine still runs the commands below.
    cluster.simulate("unplug node01");
    cluster.observe("degraded");
    cluster.simulate("cut node02");
    cluster.observe("unreachable");
    for command in ["plan", "apply --yes", "service enable db", "node drain node01"] {
        cluster.run("unreachable", command);
    }
    cluster.add_metrics(&lockstep_metrics());
}

struct Recorder<'a> {
    state: &'a Path,
    surface: &'a mut Surface,
}

impl Recorder<'_> {
    /// Runs a command, and records its exit code in this situation.
    fn run(&mut self, situation: &str, command: &str) -> Output {
        self.run_spec(QUICKSTART.as_ref(), situation, command)
    }

    fn run_spec(&mut self, spec: &Path, situation: &str, command: &str) -> Output {
        let output = run(spec, self.state, &command.split(' ').collect::<Vec<_>>());
        self.surface.insert(format!("exit {command} ({situation}) = {}", output.status.code().unwrap()));
        output
    }

    fn simulate(&self, event: &str) {
        run_quickstart(self.state, 0, &["simulate"].into_iter().chain(event.split(' ')).collect::<Vec<_>>());
    }

    fn add_json(&mut self, format: &str, text: &[u8]) {
        json::add_documents(format, str::from_utf8(text).unwrap(), self.surface);
    }

    fn deploy(&mut self) {
        let invalid = self.state.join("invalid.yaml");
        fs::write(&invalid, "apiVersion: bricklayer/v1\n").unwrap();
        let findings = self.run_spec(&invalid, "invalid spec", "validate -o json");
        self.add_json("validate", &findings.stdout);
        self.run_spec(&invalid, "invalid spec", "plan");
        for command in
            ["validate", "plan", "plan -out=/dev/null", "plan --unknown", "apply", "apply --yes --timeout 0s"]
        {
            self.run("new", command);
        }
        self.run("new", "apply -auto-approve");
        self.add_json("journal", &fs::read(self.state.join("quickstart/journal")).unwrap());
        self.run("up to date", "plan");
    }

    fn observe(&mut self, situation: &str) {
        self.run(situation, "status");
        self.run(situation, "status --history");
        let metrics = self.run(situation, "status -o prometheus").stdout;
        self.add_metrics(str::from_utf8(&metrics).unwrap());
    }

    fn watch_failover(&mut self) {
        let file = self.state.join("changes");
        let hook = format!("cat >> '{}'", file.display());
        let args = ["--listen", "127.0.0.1:0", "--no-token", "--on-change", &hook, "--log-format", "json"];
        let (_watch, address) = start_listening(self.state, &args);
        wait_for("200 OK", || get(&address, "/readyz", ""));
        self.add_routes(&address);
        let log = fs::read_to_string(self.state.join("watch.log")).unwrap();
        self.add_json("log", log.lines().next().unwrap().as_bytes());

        self.simulate("cut node01");
        let changes = wait_for("\"node02\"}\n", || fs::read_to_string(&file).unwrap_or_default());
        for line in changes.split_inclusive('\n').filter(|line| line.ends_with('\n')) {
            let change: Value = serde_json::from_str(line).unwrap();
            self.add_json(&format!("on-change({})", change["changed"].as_str().unwrap()), line.as_bytes());
        }
        let response = wait_for("200 OK", || get(&address, "/metrics", ""));
        self.add_metrics(response.split_once("\r\n\r\n").unwrap().1);
    }

    fn add_routes(&mut self, address: &str) {
        for path in sources::paths() {
            let is_prefix = path.len() > 1 && path.ends_with('/');
            let path = if is_prefix { path + "quickstart" } else { path };
            let Some(plain) = content_type(address, &path) else { continue };
            if let Some(events) = content_type(address, &format!("{path}?events")).filter(|events| *events != plain) {
                self.surface.insert(format!("route {path}?events: {events}"));
            }
            self.surface.insert(format!("route {path}: {plain}"));
        }
    }

    fn add_metrics(&mut self, text: &str) {
        self.surface.extend(text.lines().filter_map(|line| Some(format!("metric {}", line.strip_prefix("# TYPE ")?))));
        for (name, labels) in text.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once('{'))
        {
            for (label, value) in labels.split("\",").filter_map(|label| label.split_once("=\"")) {
                self.surface.insert(format!("metric {name} label {label}"));
                // Other values come from the spec, or are the states in the JSON of `status`.
                if ["result", "state"].contains(&label) || (name.ends_with("_health") && label == "status") {
                    self.surface.insert(format!("metric {name} label {label} = {}", value.split('"').next().unwrap()));
                }
            }
        }
    }
}

/// The media type of a successful response. Reads only the headers, because a stream of events does not end.
fn content_type(address: &str, path: &str) -> Option<String> {
    let mut connection = TcpStream::connect(address).unwrap();
    connection.write_all(format!("GET {path} HTTP/1.1\r\nHost: {address}\r\n\r\n").as_bytes()).unwrap();
    let mut head = BufReader::new(connection).lines().map(Result::unwrap).take_while(|line| !line.is_empty());
    head.next().filter(|status| status.ends_with("200 OK"))?;
    head.find_map(|line| Some(line.strip_prefix("content-type: ")?.split(';').next()?.to_owned()))
}
