//! Runs `import` and `render` on files, as a user would.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Output};

pub const CLUSTER_CONF: &str = r#"<?xml version="1.0"?>
<cluster name="web" config_version="41">
  <cman two_node="1" expected_votes="1"/>
  <clusternodes>
    <clusternode name="web1" nodeid="1"><fence><method name="1"><device name="apc" port="1"/></method></fence></clusternode>
    <clusternode name="web2" nodeid="2"><fence><method name="1"><device name="apc" port="2"/></method></fence></clusternode>
  </clusternodes>
  <fencedevices><fencedevice name="apc" agent="fence_apc" ipaddr="10.0.0.9" login="apc" passwd="hunter2"/></fencedevices>
  <rm><service name="site"><ip address="192.168.7.99" monitor_link="1"/></service></rm>
</cluster>
"#;

fn bricklayer(folder: &Path, args: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_bricklayer"));
    command.args(args).current_dir(folder).env_remove("STATE_DIRECTORY");
    command.output().expect("bricklayer runs")
}

/// Runs `bricklayer`, asserts its exit code, and returns everything that it printed.
#[track_caller]
fn run(folder: &Path, code: i32, args: &[&str]) -> String {
    let output = bricklayer(folder, args);
    let text = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{text}");
    text
}

fn mode(path: &Path) -> u32 {
    path.metadata().unwrap().permissions().mode() & 0o777
}

#[test]
fn an_imported_cluster_can_be_built_and_rendered_again() {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    fs::write(at("cluster.conf"), CLUSTER_CONF).unwrap();
    let report = run(folder.path(), 2, &["import", "cluster.conf", "--out", "web.yaml"]);
    assert!(
        report.contains("wrote web.yaml and 1 password in web.secrets/: 15 elements imported, 1 changed, 0 dropped")
    );
    let password = at("web.secrets/apc.password");
    assert_eq!((fs::read_to_string(&password).unwrap().as_str(), mode(&password)), ("hunter2", 0o600));
    let spec = fs::read_to_string(at("web.yaml")).unwrap();
    assert!(!report.contains("hunter2") && !spec.contains("hunter2"), "{report}{spec}");

    // An address without a prefix length works on a whole cluster.
    fs::write(at("web.yaml"), spec.replace("transport: ssh", "transport: simulated")).unwrap();
    run(folder.path(), 0, &["apply", "--yes", "web.yaml"]);
    assert!(run(folder.path(), 0, &["service", "list", "web.yaml"]).contains("started"));

    let masked = run(folder.path(), 0, &["render", "--format", "cluster.conf", "web.yaml"]);
    assert!(masked.contains("passwd=\"(secret)\"") && !masked.contains("hunter2"), "{masked}");
    let args = ["render", "--format", "cluster.conf", "--previous", "cluster.conf", "--out", "new.conf", "web.yaml"];
    assert!(!run(folder.path(), 0, &args).contains("hunter2"));
    let complete = fs::read_to_string(at("new.conf")).unwrap();
    assert!(complete.contains("passwd=\"hunter2\"") && complete.contains("config_version=\"42\""), "{complete}");
    assert_eq!(mode(&at("new.conf")), 0o600);
    run(folder.path(), 1, &args);
}

#[test]
fn after_an_error_no_file_is_written() {
    let folder = tempfile::tempdir().unwrap();
    let input = folder.path().join("input");
    let cut_off = &CLUSTER_CONF[..600];
    let with_doctype = CLUSTER_CONF.replace("<cluster ", "<!DOCTYPE cluster SYSTEM \"http://192.0.2.1/x\">\n<cluster ");
    for (text, expected) in [
        (cut_off, "input:9:88: the file ends before its last element is closed"),
        (&*with_doctype, "input:2:1: the file has a DOCTYPE"),
        ("Cluster Name: web\nCorosync Nodes:\n web1 web2\n", "cibadmin -Q"),
        ("node 1: web1\nproperty stonith-enabled=true\n", "cibadmin -Q"),
    ] {
        fs::write(&input, text).unwrap();
        let printed = run(folder.path(), 1, &["import", "input", "--out", "web.yaml"]);
        assert!(printed.contains(expected) && !printed.contains("hunter2"), "{printed}");
        assert_eq!(folder.path().read_dir().unwrap().count(), 1, "{expected}");
    }
    fs::write(&input, CLUSTER_CONF).unwrap();
    fs::write(folder.path().join("web.yaml"), "mine").unwrap();
    assert!(run(folder.path(), 1, &["import", "input", "--out", "web.yaml"]).contains("web.yaml already exists"));
    assert_eq!(fs::read_to_string(folder.path().join("web.yaml")).unwrap(), "mine");
    assert_eq!(folder.path().read_dir().unwrap().count(), 2);
}

/// Imports `text`, and applies the spec to a simulated cluster. Returns what `apply` has printed.
#[track_caller]
fn import_and_apply(text: &str, code: i32) -> String {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("input"), text).unwrap();
    bricklayer(folder.path(), &["import", "input", "--out", "web.yaml"]);
    let spec = fs::read_to_string(folder.path().join("web.yaml")).unwrap();
    fs::write(folder.path().join("web.yaml"), spec.replace("transport: ssh", "transport: simulated")).unwrap();
    run(folder.path(), code, &["apply", "--yes", "web.yaml"])
}

#[test]
fn an_imported_service_mounts_its_disk_and_its_share_on_a_simulated_cluster() {
    let mounts = r#"<fs device="LABEL=www" mountpoint="/srv/www"/><netfs host="nas" export="/x" mountpoint="/srv/x"/>"#;
    import_and_apply(&CLUSTER_CONF.replace("</service>", &format!("{mounts}</service>")), 0);
}

#[test]
fn an_imported_cluster_without_fencing_is_refused_before_the_first_step() {
    let unfenced = CLUSTER_CONF.replace("fence_apc", "fence_manual");
    let without_services: Vec<&str> = unfenced.lines().filter(|line| !line.contains("<rm>")).collect();
    for text in [&unfenced, &without_services.join("\n")] {
        let printed = import_and_apply(text, 3);
        assert!(
            printed.contains("hint: add `smartPlugs`, a `witness` or `fenceDevices`") && !printed.contains("done"),
            "{printed}"
        );
    }
}

#[test]
fn an_imported_volume_with_nfs_options_and_replicas_on_one_node_is_created_on_a_simulated_cluster() {
    let bricks = "<bricks><brick>web1:/a/brick</brick><brick>web1:/b/brick</brick></bricks>";
    let options = "<options><option><name>nfs.acl</name><value>off</value></option></options>";
    let volume =
        format!("<volume><name>www</name><status>1</status><replicaCount>2</replicaCount>{bricks}{options}</volume>");
    import_and_apply(&format!("<cliOutput>{volume}</cliOutput>"), 0);
}

#[test]
fn an_imported_fence_agent_that_no_package_has_is_named_in_the_hint() {
    let printed = import_and_apply(&CLUSTER_CONF.replace("fence_apc", "fence_homemade"), 3);
    assert!(printed.contains("hint: Debian has no fence_homemade: put it beside the spec"), "{printed}");
    assert!(!printed.contains("done"), "{printed}");
}

#[test]
fn a_simulated_cluster_has_the_package_of_an_imported_xvm_device() {
    import_and_apply(&CLUSTER_CONF.replace("fence_apc", "fence_xvm"), 0);
}
