//! Checks that `watch` and other commands can use the same simulated cluster at the same time, and what `watch` serves.

use std::collections::BTreeSet;
use std::fs::{File, Permissions};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use bricklayer::transport::simulated::Simulated;

use crate::binary::{QUICKSTART, command, run, run_quickstart};

/// A process that runs until the test ends.
pub struct BackgroundProcess(pub Child);

impl Drop for BackgroundProcess {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).expect("the process can be killed");
    }
}

/// Starts `watch` for the quickstart's cluster, and returns the file with its log.
fn start(folder: &Path, args: &[&str]) -> (BackgroundProcess, PathBuf) {
    let log = folder.join("watch.log");
    let args = [&["watch", "--interval", "1s"], args].concat();
    let mut watch = command(QUICKSTART.as_ref(), folder, &args);
    (BackgroundProcess(watch.stderr(File::create(&log).expect("a log")).spawn().expect("bricklayer runs")), log)
}

/// Starts `watch` with `--listen`, and returns the address that it listens at.
pub fn start_listening(folder: &Path, args: &[&str]) -> (BackgroundProcess, String) {
    let (watch, log) = start(folder, args);
    (watch, listening_address(&log))
}

/// Waits until `watch` has logged the address that it listens at, and returns it.
pub fn listening_address(log: &Path) -> String {
    let text = wait_for("/metrics", || logged(log));
    let address = text.split("http://").nth(1).and_then(|rest| rest.split('/').next()).expect("an address");
    address.replace("0.0.0.0", "127.0.0.1")
}

/// Calls `read` until its text contains `part`, and returns that text. Panics after a minute.
#[track_caller]
pub fn wait_for(part: &str, read: impl Fn() -> String) -> String {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let text = read();
        if text.contains(part) {
            return text;
        }
        assert!(Instant::now() < deadline, "{part:?} never appeared:\n{text}");
        sleep(Duration::from_millis(100));
    }
}

fn logged(log: &Path) -> String {
    std::fs::read_to_string(log).expect("the log of the watch")
}

/// Sends a GET request, and returns the status line, the headers and the body. Returns an empty text if nothing
/// listens.
pub fn get(address: &str, path: &str, headers: &str) -> String {
    let Ok(mut connection) = TcpStream::connect(address) else { return String::new() };
    let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n{headers}\r\n");
    connection.write_all(request.as_bytes()).expect("a request");
    let mut response = String::new();
    connection.read_to_string(&mut response).expect("a response");
    response
}

#[test]
fn watch_and_other_commands_share_one_simulated_cluster() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    bricklayer(0, &["apply", "--yes"]);
    let (_watch, log) = start(folder.path(), &[]);
    wait_for("the cluster is up to date", || logged(&log));

    assert!(bricklayer(0, &["service", "relocate", "db", "--to", "node02"]).contains("started on node02"));
    bricklayer(0, &["simulate", "cut", "node01"]);
    wait_for("node01 does not answer", || logged(&log));
    let status = bricklayer(2, &["status", "-v"]);
    assert!(status.contains("node01 does not answer") && status.contains("db node02 started"), "{status}");
}

#[test]
fn watch_has_the_options_for_changes() {
    for option in ["--dry-run", "--timeout=0s"] {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let args = [option, "--yes", "-ojson", "--listen", "127.0.0.1:0", "--no-token"];
        let (_watch, log) = start(folder.path(), &args);
        let address = listening_address(&log);
        wait_for("200 OK", || get(&address, "/readyz", ""));
        assert!(logged(&log).lines().all(|line| line.starts_with('{')), "{}", logged(&log));
        let journal = std::fs::read_to_string(folder.path().join("quickstart/journal"));
        assert_eq!(journal.unwrap_or_default(), "", "{option}");
    }
}

/// Lets a node fail and return while `watch` runs, checks the metrics on the way, and returns the last ones.
fn metrics_after_node_loss() -> String {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    bricklayer(0, &["apply", "--yes"]);
    let (_watch, address) = start_listening(folder.path(), &["--listen", "127.0.0.1:0", "--no-token"]);
    wait_for("200 OK", || get(&address, "/readyz", ""));
    assert!(get(&address, "/healthz", "").ends_with("\r\n\r\nok\n"));

    let running = r#"bricklayer_service_running{cluster="quickstart",service="db",node="node01"} 1"#;
    wait_for(running, || get(&address, "/metrics", ""));

    bricklayer(0, &["simulate", "cut", "node01"]);
    let lost = r#"bricklayer_node_reachable{cluster="quickstart",node="node01"} 0"#;
    let metrics = wait_for(lost, || get(&address, "/metrics", ""));
    // The state of its brick is unknown.
    assert!(!metrics.contains(r#"bricklayer_brick_up{cluster="quickstart",volume="data",node="node01""#), "{metrics}");
    let metrics = bricklayer(2, &["status", "-o", "prometheus"]);
    assert!(metrics.contains(lost) && !metrics.contains("reconcile_duration"), "{metrics}");

    // A metric without any value is not listed. So all of them are there only after a node was fenced and has returned.
    wait_for("bricklayer_node_last_fenced_timestamp_seconds{", || get(&address, "/metrics", ""));
    let response = wait_for("bricklayer_volume_heal_pending_entries{", || get(&address, "/metrics", ""));
    response.split_once("\r\n\r\n").unwrap().1.to_owned()
}

/// The metrics of a cluster with a backup, a drill and TLS, during the resync of its lockstep volume. Only then,
/// some have samples.
pub fn lockstep_metrics() -> String {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let spec = folder.path().join("lockstep.yaml");
    let text = std::fs::read_to_string(QUICKSTART).unwrap().replace("replica: 2", "replica: 2\n    lockstep: true");
    let text = text.replace("path: /data\n", "path: /data\n    image: {size: 1GiB}\n");
    let backup = "backups: {b: {service: db, repository: {directory: /nas}, password: {file: ./password}}}\n";
    std::fs::write(&spec, text + backup + "tls: true\n").unwrap();
    let password = folder.path().join("password");
    std::fs::write(&password, "secret").unwrap();
    std::fs::set_permissions(password, std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
    for command in [
        &["apply", "--yes"][..],
        &["backup", "verify", "b"],
        &["drill", "db", "--yes", "--only=cut-storage"],
        &["node", "drain", "node02"],
        &["simulate", "pass", "5s"],
    ] {
        let output = run(&spec, folder.path(), command);
        assert!(output.status.success(), "{output:?}");
    }
    let cluster = Simulated::in_file(folder.path().join("quickstart/world.json"));
    cluster.change(|world| world.write_files("data", 10_000).unwrap()).unwrap();
    let resumed = run(&spec, folder.path(), &["node", "resume", "node02", "--timeout", "1m"]);
    assert_eq!(resumed.status.code(), Some(2), "{resumed:?}");
    String::from_utf8(run(&spec, folder.path(), &["status", "-o", "prometheus"]).stdout).unwrap()
}

#[test]
fn watch_serves_the_documented_metrics_and_they_show_a_lost_node() {
    let (metrics, with_lockstep) = (metrics_after_node_loss(), lockstep_metrics());
    let of_lockstep = with_lockstep.lines().filter(|line| {
        ["_replica_", "_alone_", "_resync_", "_backup_", "_drill_", "_certificate_", "_image_"]
            .iter()
            .any(|it| line.contains(it))
    });
    let types = metrics.lines().chain(of_lockstep).filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/metrics.md")).unwrap();
    let rows = page.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next());
    assert_eq!(types.collect::<BTreeSet<_>>(), rows.collect::<BTreeSet<_>>());
}

#[test]
#[ignore = "needs promtool"]
fn promtool_finds_no_problem_in_the_metrics() {
    let metrics = metrics_after_node_loss();
    let promtool = Command::new("promtool").args(["check", "metrics"]).stdin(Stdio::piped()).spawn();
    let mut promtool = promtool.expect("promtool is installed");
    promtool.stdin.take().unwrap().write_all(metrics.as_bytes()).unwrap();
    assert!(promtool.wait().unwrap().success());
}

#[test]
fn watch_creates_a_private_token_and_keeps_it() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("watch.token");
    let tokens = [(); 2].map(|()| {
        let (_watch, address) = start_listening(folder.path(), &["--dry-run", "--listen", "127.0.0.1:0"]);
        assert!(get(&address, "/metrics", "").starts_with("HTTP/1.1 401"));
        let token = std::fs::read_to_string(&file).unwrap();
        wait_for("200 OK", || get(&address, "/metrics", &format!("Authorization: Bearer {}\r\n", token.trim())));
        assert!(!logged(&folder.path().join("watch.log")).contains(token.trim()));
        token
    });
    assert_eq!(tokens[0], tokens[1]);
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn without_a_token_only_local_host_names_are_served() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let (_watch, address) = start_listening(folder.path(), &["--dry-run", "--listen", "127.0.0.1:0", "--no-token"]);
    let status = |host: &str| {
        let (mut connection, mut response) = (TcpStream::connect(&address).unwrap(), String::new());
        write!(connection, "GET /unknown HTTP/1.1\r\nHost: {host}\r\n\r\n").unwrap();
        connection.read_to_string(&mut response).unwrap();
        response.split(' ').nth(1).unwrap().to_owned()
    };
    assert_eq!(["localhost:9750", "127.0.0.1", "[::1]:9750"].map(status), ["404"; 3]);
    assert_eq!(["example.com:9750", "127.0.0.1.example.com", "localhost.example.com"].map(status), ["421"; 3]);
}

#[test]
fn metrics_and_pages_beyond_loopback_need_a_certificate_and_a_token() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for (more, hint) in [(&[][..], "--certificate FILE"), (&["--no-tls", "--no-token"], "remove `--no-token`")] {
        let refused = run(QUICKSTART.as_ref(), folder.path(), &[&["watch", "--listen", "0.0.0.0:0"], more].concat());
        assert!(refused.status.code() == Some(1) && String::from_utf8_lossy(&refused.stderr).contains(hint));
    }

    let file = folder.path().join("token");
    std::fs::write(&file, "s3cret\n").unwrap();
    std::fs::set_permissions(&file, Permissions::from_mode(0o600)).unwrap();
    let args = ["--listen", "0.0.0.0:0", "--no-tls", "--token-file", file.to_str().unwrap()];
    let (_watch, address) = start_listening(folder.path(), &args);
    let status = |headers: &str| get(&address, "/metrics", headers).split(' ').nth(1).unwrap().to_owned();
    assert_eq!(status(""), "401");
    assert_eq!(status("Authorization: Bearer other\r\n"), "401");
    assert!(get(&address, "/", "").contains("enter any user name.\nAs the password, enter the token in the file of"));
    wait_for("location: ../quickstart\r\n", || {
        get(&address, "/clusters/quickstart/", "Authorization: Bearer s3cret\r\n")
    });
    for page in ["/", "/?events", "/clusters/quickstart", "/clusters/quickstart?events", "/clusters/other"] {
        assert!(get(&address, page, "").starts_with("HTTP/1.1 401"), "{page}");
    }
    // While the first reconcile keeps the processor busy, the answer can take longer than a connection may.
    wait_for("200 OK", || get(&address, "/metrics", "Authorization: Bearer s3cret\r\n"));
    wait_for("200 OK", || get(&address, "/healthz", ""));
}

#[test]
fn open_status_pages_leave_connections_for_metrics() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let (_watch, address) = start_listening(folder.path(), &["--dry-run", "--listen", "127.0.0.1:0", "--no-token"]);
    let open = || {
        let (mut connection, mut status) = (TcpStream::connect(&address).unwrap(), [0; 12]);
        connection.write_all(b"GET /?events HTTP/1.1\r\n\r\n").unwrap();
        connection.read_exact(&mut status).unwrap();
        (&status == b"HTTP/1.1 200").then_some(connection)
    };
    let streams: Vec<TcpStream> = std::iter::from_fn(open).take(100).collect();
    assert_eq!(streams.len(), 64);
    wait_for("200 OK", || get(&address, "/metrics", ""));
    wait_for("404 Not Found", || get(&address, "/clusters/other", ""));
    drop(streams);
    wait_for("Some", || format!("{:?}", open()));
}

#[test]
fn each_change_runs_the_command_once_even_after_a_command_that_hangs() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    bricklayer(0, &["apply", "--yes"]);
    let file = folder.path().join("changes");
    let hang_once = "[ -e hung ] || { touch hung; sleep 600; }";
    let command = format!("cd {} || exit; cat >> changes; {hang_once}", folder.path().display());
    let incidents = folder.path().join("incidents");
    let on_incident = format!("cat >> {}", incidents.display());
    let (_watch, log) = start(folder.path(), &["--on-change", &command, "--on-incident", &on_incident]);
    wait_for("the cluster is up to date", || logged(&log));
    bricklayer(0, &["simulate", "cut", "node01"]);
    let changes = || std::fs::read_to_string(&file).unwrap_or_default();
    let moved = wait_for(r#""state":"started","owner":"node02""#, changes);
    assert!(logged(&log).contains("killed after 30 s"), "the first command did not hang");
    let count = |part: &str| moved.matches(part).count();
    assert_eq!(count(r#""changed":"node","node":"node01","reachable":false"#), 1, "{moved}");
    assert_eq!(count(r#""service":"db","state":"started","owner":"node02""#), 1, "{moved}");
    let incidents = std::fs::read_to_string(incidents).unwrap();
    assert!(incidents.contains("node01 does not answer"), "{incidents}");
    assert_eq!(incidents.lines().filter(|it| !it.contains("healthy again")).count(), 1, "{incidents}");
}
