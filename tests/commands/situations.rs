//! Tests the first lines of `status` in the incidents of an office, and follows their command.

use std::fs;

use serde_json::Value;

use super::{Folder, SPEC};
use crate::binary::stdout_on_one_line;

fn deployed() -> Folder {
    let folder = Folder::new();
    folder.write("bricklayer.yaml", &SPEC.replace("    path: /data\n", "    path: /data\n    image: {size: 1GiB}\n"));
    folder.run("apply --yes", 0);
    folder
}

/// A simulated file takes 4 KiB.
fn fill_bricks(world: &mut Value) {
    if let Some(brick) = world.get_mut("/bricks/data/brick") {
        brick["files"] = 262_144.into();
    }
    world.as_object_mut().into_iter().flat_map(|it| it.values_mut()).for_each(fill_bricks);
}

impl Folder {
    fn simulate(&self, events: &[&str]) {
        for event in events {
            self.run(&format!("simulate {event}"), 0);
        }
    }

    fn change_world(&self, change: impl FnOnce(&mut Value)) {
        let file = self.0.path().join(".bricklayer/quickstart/world.json");
        let mut world = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        change(&mut world);
        fs::write(file, world.to_string()).unwrap();
    }

    /// Asserts that `status` begins with the text, and has no further problem.
    #[track_caller]
    fn assert_situation(&self, code: i32, start: &str) -> String {
        let status = stdout_on_one_line(&self.run("status", code), code);
        assert!(status.starts_with(&format!("quickstart (simulated): {start}")), "{status}");
        assert!(!status.contains("problem:"), "{status}");
        status
    }

    fn first_command(&self) -> String {
        let status: Value = serde_json::from_slice(&self.run("status -o json", 2).stdout).unwrap();
        status["situation"]["action"]["command"]["line"].as_str().unwrap().replacen("bricklayer ", "", 1)
    }
}

#[test]
fn a_pulled_plug_and_a_blackout_are_one_problem_each_and_unknown_is_not_unsafe() {
    let folder = deployed();
    folder.simulate(&["unplug node01", "pass 1m"]);
    folder.assert_situation(
        2,
        "at risk Effect db is running on node02 Cause node01 is off or disconnected \
         Action check the power and the network of node01 Services",
    );
    let details = stdout_on_one_line(&folder.run("status -v", 2), 2);
    assert!(details.contains("Health degraded") && details.contains("problem: member node01 is offline"), "{details}");

    folder.simulate(&["boot node01", "pass 2m", "cut node01", "unplug node02"]);
    folder.assert_situation(2, "unknown Effect it is not known whether db is running Cause node01 and node02 do not");
    let assert_no_claim = || {
        let details = stdout_on_one_line(&folder.run("status -v", 2), 2);
        for claim in ["not run in lockstep", "never", "untested", "not complete yet"] {
            assert!(!details.contains(claim), "{claim}\n{details}");
        }
    };
    assert_no_claim();

    folder.simulate(&["boot node01", "pass 2m"]);
    let status = folder.assert_situation(2, "DOWN Effect db is down Cause node02 has not come back");
    assert_eq!(status.matches("cluster recover").count(), 1, "{status}");
    folder.run(&format!("{} --off node02", folder.first_command()), 0);
    folder.assert_situation(2, "at risk Effect db is running on node01 Cause node02 is off");

    folder.simulate(&["boot node02", "pass 2m"]);
    folder.run("cluster stop --yes", 0);
    folder.assert_situation(2, "stopped Effect db is stopped on purpose Cause the cluster was stopped on purpose");
    assert_no_claim();
    folder.run(&folder.first_command(), 0);
    folder.run("service disable db --yes", 0);
    folder.assert_situation(0, "stopped Effect db is stopped on purpose Services");
}

#[test]
fn the_first_command_ends_a_failing_backup_and_a_full_storage() {
    let folder = deployed();
    let set_repository = |is_away: bool| folder.change_world(|it| it["backups"]["areUnreachable"] = is_away.into());
    set_repository(true);
    folder.simulate(&["pass 2m"]);
    folder.assert_situation(2, "at risk Effect db is running on node01 Cause backup nightly fails: node01 cannot use");
    let command = folder.first_command();
    set_repository(false);
    folder.run(&command, 0);
    folder.simulate(&["pass 2m"]);
    folder.assert_situation(0, "healthy Services");

    folder.change_world(fill_bricks);
    folder.assert_situation(
        2,
        "DOWN Effect db cannot save changes Cause the storage of db is full \
         Action free some space in it, or raise `size` of mount data in bricklayer.yaml",
    );
    let command = folder.first_command();
    let spec = fs::read_to_string(folder.0.path().join("bricklayer.yaml")).unwrap();
    folder.write("bricklayer.yaml", &spec.replace("size: 1GiB", "size: 1536MiB"));
    folder.run(&format!("{command} --yes"), 0);
    folder.assert_situation(0, "healthy Services");
}
