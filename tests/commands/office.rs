//! Tests what `plan` and `status` show for a pair with four services, backups and notifications.

use super::Folder;
use crate::binary::stdout_on_one_line;

fn office() -> Folder {
    let folder = Folder::new();
    folder.write("bricklayer.yaml", include_str!("office.yaml"));
    folder
}

#[track_caller]
fn stdout(folder: &Folder, line: &str, code: i32) -> String {
    String::from_utf8(folder.run(line, code).stdout).unwrap()
}

#[test]
fn the_first_plan_has_one_line_for_own_files_and_names_those_of_the_user() {
    let folder = office();
    assert_eq!(stdout(&folder, "status", 2), "office (simulated): not set up yet; run `bricklayer apply`\n");
    let own = ["/usr/local/lib/bricklayer/", "/usr/lib/ocf/", "/etc/systemd/system/bricklayer-", "/etc/apt/"];
    let plan = stdout(&folder, "plan", 2);
    assert_eq!(plan.matches("of bricklayer's own files on node01, node02\n").count(), 1, "{plan}");
    assert!(own.iter().all(|path| !plan.contains(path)), "{plan}");
    for path in ["/etc/apache2/ports.conf", "/etc/bricklayer/samba/shares.conf", "/etc/bricklayer/samba/passwords/ann"]
    {
        assert!(plan.contains(path), "{path}\n{plan}");
    }
    for line in ["plan -v", "plan -o json"] {
        let plan = stdout(&folder, line, 2);
        assert!(own.iter().all(|path| plan.contains(path)), "{line}");
    }
}

#[test]
fn a_healthy_pair_has_15_lines_and_a_reinstalled_node_one_command() {
    let folder = office();
    folder.run("apply --yes", 0);
    // With these arguments, each command in a notice needs a line of its own.
    let status = stdout(&folder, "status --state-dir .bricklayer", 0);
    assert!(status.lines().count() <= 15 && status.lines().all(|line| line.len() <= 80), "{status}");
    for part in [
        "db: running on node0",
        ", can fail over to node0",
        "node01, node02: online",
        "app, db, files, wiki: up to date on node01, node02",
        "  Backups   pages",
        "notice: notifications to admins are not tested",
    ] {
        assert!(status.contains(part), "{part}\n{status}");
    }
    let details = folder.run("status -v", 0);
    assert_eq!(String::from_utf8_lossy(&details.stderr), "");
    let details = stdout_on_one_line(&details, 0);
    assert!(details.contains("BRICK VOLUME ONLINE") && details.contains("fencing of node02 was never"), "{details}");

    folder.run("simulate reinstall node02", 0);
    folder.run("simulate pass 2m", 0);
    let assert_one_command = || {
        let status = stdout_on_one_line(&folder.run("status", 2), 2);
        assert!(status.contains("Cause node02 is a new machine") && !status.contains("problem:"), "{status}");
        assert_eq!(status.matches("bricklayer node replace node02").count(), 1, "{status}");
        let status = stdout_on_one_line(&folder.run("status -v", 2), 2);
        assert!(status.contains("service wiki runs on one replica"), "{status}");
        for wrong in ["bricklayer apply", "peer detach", "does not answer", "no report", "(problem)"] {
            assert!(!status.contains(wrong), "{wrong}\n{status}");
        }
    };
    assert_one_command();
    // This installs the daemons, but cannot bring the bricks back.
    folder.run("apply --yes", 3);
    assert_one_command();
}

#[test]
fn plan_accepts_and_refuses_the_same_passwords_of_samba_as_apply() {
    let folder = Folder::new();
    folder.write("bricklayer.yaml", &include_str!("office.yaml").replacen("./password", "./ann", 1));
    folder.write("ann", "Grüße-2024\r\n");
    folder.run("validate", 0);
    folder.run("plan", 2);
    folder.write("ann", "two\nlines\n");
    folder.run("validate", 1);
    for line in ["plan", "apply --yes"] {
        assert!(folder.error(line).contains("one line without control characters"), "{line}");
    }
}
