//! Tests how the script `sbd` loads the driver of a watchdog.

use super::catalog;
use super::sandbox::Sandbox;

#[test]
fn only_a_module_that_provides_the_device_is_added_to_the_unit() {
    let (sandbox, sbd) = (Sandbox::new(), catalog::script("sbd"));
    sandbox.fake_root_ownership();
    sandbox.fake_program("modprobe", "");
    sandbox.fake_program("systemctl", "");
    let drop_in = format!(include_str!("../../src/features/watchdog/sbd.conf"), module = "softdog");
    assert_eq!(sandbox.status(sbd, &["load", "softdog", "/dev/null"], &drop_in), 0);
    assert!(sandbox.read("calls").ends_with("systemctl daemon-reload\n"));
    assert_eq!(sandbox.status(sbd, &["load", "hpwdt", &sandbox.path("missing")], ""), 1);
    assert!(sandbox.stdout(sbd, &["query"]).contains("\nmodule\tsoftdog\n"));
}
