//! Tests the scripts that read and change the host names in the files of glusterd.

use std::collections::BTreeMap;

use super::catalog::script;
use super::sandbox::Sandbox;

const STORE: &str = "var/lib/glusterd";

/// The node `u1` of a pair. Its volume and the paths of its bricks are named like the first host of the tests.
fn node(own: &str, peer: &str) -> Sandbox {
    let sandbox = Sandbox::with_folders(&[&format!("{STORE}/peers"), &format!("{STORE}/vols/a/bricks")]);
    sandbox.fake_program("systemctl", "exit 3");
    let write = |name: &str, text: &str| sandbox.write(&format!("{STORE}/{name}"), text);
    write("glusterd.info", "UUID=u1\n");
    write("peers/u2", &format!("uuid=u2\nstate=3\nhostname1={peer}\n"));
    write("vols/a/info", &format!("version=4\nbrick-0={own}:-a-a\nbrick-1={peer}:-a-a\n"));
    write("vols/a/a-shd.vol", &format!("volume a\n    option remote-host {own}\n    option remote-host {peer}\n"));
    for (uuid, host) in [("u1", own), ("u2", peer)] {
        write(&format!("vols/a/bricks/{host}:-a-a"), &format!("uuid={uuid}\nhostname={host}\npath=/a/a\n"));
        write(&format!("vols/a/a.{host}.a-a.vol"), &format!("volume {uuid}\n    type storage/posix\n"));
    }
    sandbox
}

fn files(sandbox: &Sandbox) -> BTreeMap<String, String> {
    let paths = walkdir::WalkDir::new(sandbox.path(STORE)).into_iter().map(|entry| entry.unwrap().into_path());
    let names = paths.filter(|path| path.is_file()).map(|path| path.to_str().unwrap().replace(&sandbox.path(""), ""));
    names.map(|name| (name.clone(), sandbox.read(&name))).collect()
}

#[test]
fn only_the_host_names_change_even_if_two_nodes_swap_them() {
    let sandbox = node("a", "b");
    for (own, peer) in [("b", "a"), ("b", "a"), ("fd00::1", "fd00::"), ("10.0.0.1", "10.0.0.11")] {
        sandbox.stdout(script("rewrite-store"), &[&format!("u1={own}"), &format!("u2={peer}")]);
        assert_eq!(files(&sandbox), files(&node(own, peer)));
    }
}

#[test]
fn a_run_that_ends_halfway_is_reported_and_can_be_repeated() {
    let sandbox = node("a", "b");
    assert_eq!(sandbox.status(script("rewrite-store"), &["u2=c"], ""), 3);
    assert_eq!(
        sandbox.stdout(script("query-store"), &[]).replace('\t', " "),
        "own u1 - -\nunfinished - - -\npeer u2 b -\nbrick u1 a a:/a/a\nbrick u2 b a:/a/a\n"
    );
    sandbox.stdout(script("rewrite-store"), &["u1=a", "u2=d"]);
    assert_eq!(files(&sandbox), files(&node("a", "d")));
}

#[test]
fn the_files_of_a_running_glusterd_stay() {
    let sandbox = node("a", "b");
    sandbox.fake_program("systemctl", "");
    assert_eq!(sandbox.status(script("rewrite-store"), &["u1=c", "u2=d"], ""), 3);
    assert_eq!(files(&sandbox), files(&node("a", "b")));
}
