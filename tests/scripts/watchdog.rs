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

#[test]
fn auto_loads_drivers_only_until_the_device_exists() {
    let (sandbox, sbd) = (Sandbox::new(), catalog::script("sbd"));
    let device = sandbox.path("watchdog");
    sandbox.fake_root_ownership();
    sandbox.fake_program("modprobe", &format!(r#"[ "$3" = second ] && ln -s /dev/null {device}"#));
    sandbox.fake_program("systemctl", "");
    assert_eq!(sandbox.status(sbd, &["find", "first", &device], ""), 1);
    let drop_in = include_str!("../../src/features/watchdog/sbd-auto.conf");
    assert_eq!(sandbox.status(sbd, &["find", "first second third", &device], drop_in), 0);
    assert!(!sandbox.read("calls").contains("third"));
    assert!(sandbox.stdout(sbd, &["query"]).contains("\nmodule\tauto\n"));
}
