//! Tests `check-fence-device` with a stand-in for the agent.

use crate::scripts::catalog;

use super::sandbox::Sandbox;

fn with_agent(text: &str) -> Sandbox {
    let sandbox = Sandbox::with_folders(&["var/lib/pacemaker/lrm/secrets/pdu"]);
    sandbox.fake_program("sleep", "");
    sandbox.fake_program("fence_test", &format!("cat >{}\n{text}", sandbox.path("input")));
    sandbox
}

fn check(sandbox: &Sandbox, options: &str) -> String {
    let output =
        sandbox.run(catalog::script("check-fence-device"), &["pdu", "fence_test", "20", "node02", "port=2"], options);
    assert!(output.status.success(), "{}", super::stderr(&output));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_success_is_reused_until_a_secret_changes() {
    let sandbox = with_agent("echo 'Status: ON'");
    for (secret, requests) in [("first", 1), ("first", 1), ("second", 2)] {
        sandbox.write("var/lib/pacemaker/lrm/secrets/pdu/community", secret);
        assert_eq!(check(&sandbox, "community=lrm://\n"), "node02\ton\t-\n");
        assert_eq!(sandbox.read("calls").lines().count(), requests);
        let input = format!("disable_timeout=true\ncommunity={secret}\nnodename=node02\nport=2\naction=status\n");
        assert_eq!(sandbox.read("input"), input);
    }
}

#[test]
fn a_failure_has_the_first_error_of_the_agent() {
    let errors = "DeprecationWarning: pipes\n2026-12-27 ERROR: No Response\n2026-12-27 ERROR: Please use -h";
    assert_eq!(check(&with_agent(&format!("echo '{errors}' >&2; exit 1")), ""), "node02\tfailed\tNo Response\n");
    assert_eq!(check(&with_agent("echo 'Status: OFF'; exit 2"), ""), "node02\toff\t-\n");
}
