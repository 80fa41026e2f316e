//! Tests the profile for a container with `no-new-privileges`. Only a virtual machine has `AppArmor`.

use crate::lab::harness::Lab;
use crate::lab::soak::office::guide::NODES;

const PACK: &str =
    r#"cd "$0/node" && tar -cz bricklayer_node/commands.py bricklayer_node/containers/apparmor.py | base64 -w0"#;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn with_apparmor_a_container_without_new_privileges_can_send_signals() {
    let (node, lab) = (NODES[0], Lab::up_machines(&NODES[..1]));
    lab.run(&["registry", node]).exits(0);
    let (root, option) = (env!("CARGO_MANIFEST_DIR"), "--security-opt=no-new-privileges");
    let package = std::process::Command::new("sh").args(["-c", PACK, root]).output();
    lab.sh(node, &format!("echo {} | base64 -d | tar -xz", String::from_utf8(package.unwrap().stdout).unwrap()));
    let program =
        format!("from bricklayer_node.containers import apparmor; print(*apparmor.options_for([{option:?}]))");
    let profile = lab.sh(node, &format!("python3 -c '{program}'"));
    let run = |profile: &str, script: &str| {
        let options = format!("--rm --network=none --cap-add=SYS_ADMIN {option} {}", profile.trim());
        lab.try_sh(node, &format!("podman run {options} docker.io/library/busybox:1 sh -c '{script}'"))
    };
    let signal = "busybox sleep 60 & kill $!";
    run("", signal).exits(1).prints("Permission denied");
    run(&profile, signal).exits(0);
    run(&profile, "busybox mount -t tmpfs none /bin").prints("Permission denied");
}
