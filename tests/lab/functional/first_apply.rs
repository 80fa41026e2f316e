//! Tests the main use case: `apply` turns empty nodes into a mounted volume, and a second `apply` changes nothing.

use crate::lab::harness::{Lab, PAIR};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn apply_deploys_a_mounted_volume_and_a_second_apply_changes_nothing() {
    let lab = Lab::up(&["node01", "node02"]);
    let spec = lab.spec(&["node01", "node02"], PAIR);
    let args = ["-vv", "--log-format", "json", "apply", "--yes", &spec];

    let first = lab.bricklayer(&args);
    first.exits(0).prints("up to date");
    lab.assert_pair_is_up();
    lab.assert_no_lease();
    // The checks for the second run rely on these commands being logged.
    assert!(
        first.logged_commands().iter().any(|(level, command)| level == "INFO" && command.contains("volume create"))
    );
    assert!(first.logged_commands().iter().any(|(_, command)| command.starts_with("lease take")));

    let node_state = || ["node01", "node02"].map(|node| lab.sh(node, NODE_STATE));
    let (journal, before) = (lab.journal(), node_state());
    let second = lab.bricklayer(&args);
    second.exits(0).prints("no changes");
    assert!(!second.logged_commands().is_empty(), "the log contains no queries");
    for (level, command) in second.logged_commands() {
        assert!(level != "INFO" && !command.starts_with("lease"), "it ran {command}");
    }
    assert_eq!(lab.journal(), journal);
    assert_eq!(node_state(), before);
}

/// Prints what would reveal a change on a node: glusterd's command history, configuration files with their modification
/// times, start times of units, and the time when a lease was last taken or released.
const NODE_STATE: &str = "\
cat /var/log/glusterfs/cmd_history.log
find /var/lib/glusterd/vols /var/lib/glusterd/peers /etc/systemd/system /etc/hosts -type f -printf '%p %T@\\n' | sort
systemctl show -p ActiveEnterTimestampMonotonic glusterd.service data00.mount
stat -c %y /run/bricklayer";
