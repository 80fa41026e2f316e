//! Tests of fence devices, fence levels, and specs without fencing.

use super::*;

const AGENT: &str = "agent: fence_virsh";
const OPTIONS: &str = "options: {ip: 192.168.8.1, username: root, identity_file: /etc/cluster/fence_virsh_key}";
const DEVICES: &str = "fenceDevices:\n  kvmhost01:\n    agent: fence_virsh\n    options: {ip: 192.168.8.1, username: root, identity_file: /etc/cluster/fence_virsh_key}\n    plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster}\n";

#[test]
fn only_fence_agents_are_accepted() {
    for (bad, guess) in [
        ("virsh", "fence_virsh"),
        ("fence-virsh", "fence_virsh"),
        ("stonith:fence_ipmilan", "fence_ipmilan"),
        ("heartbeat:IPaddr2", "fence_IPaddr2"),
    ] {
        assert_findings_after(AGENT, &format!("agent: {bad}"), &[&format!("not-a-fence-agent @ agent: {bad}")]);
        let message = message(&[(AGENT, &format!("agent: {bad}"))], "not-a-fence-agent");
        assert!(message.contains(&format!("did you mean `{guess}`?")), "{message}");
    }
    for bad in ["'fence_virsh;id'", "-x", "../fence_virsh", "''"] {
        assert_findings_after(AGENT, &format!("agent: {bad}"), &[&format!("bad-value @ {bad}")]);
    }
}

#[test]
fn options_need_valid_names_and_single_line_values() {
    let options = |more: &str| format!("options: {{ip: 192.168.8.1, username: root, identity_file: /key, {more}}}");
    for (bad, code) in [
        ("-x: a", "bad-name"),
        ("'a b': a", "bad-name"),
        ("1st: a", "bad-name"),
        ("'<x>': a", "bad-name"),
        ("name: ''", "option-value"),
        ("name: \"a\\nport=x\"", "option-value"),
        ("name: \"\\0\"", "option-value"),
        ("name: \"\\uFFFE\"", "option-value"),
        ("name: [a]", "wrong-type"),
        ("pcmk_host_map: a:b", "reserved-option"),
        ("port: vm1", "reserved-option"),
        ("action: off", "reserved-option"),
    ] {
        let text = postgres_ha_with(&[(OPTIONS, &options(bad))]);
        let findings = findings_in(&text);
        assert!(findings.len() == 1 && findings[0].starts_with(&format!("{code} @ ")), "{bad}: {findings:?}");
    }
    assert_findings_after(
        OPTIONS,
        &options("missing_as_off: 1, quiet: yes, ssh_options: '<&\"> is fine for whoever writes XML with care'"),
        &[],
    );
}

#[test]
fn secrets_must_be_references() {
    for name in ["password", "passwd", "snmp_priv_passwd", "secret_key", "apikey"] {
        let options = format!("options: {{ip: 192.168.8.1, username: root, identity_file: /key, {name}: hunter2}}");
        assert_findings_after(OPTIONS, &options, &[&format!("inline-secret @ {name}: hunter2")]);
        let message = message(&[(OPTIONS, &options)], "inline-secret");
        assert!(message.contains("`secrets:`") && !message.contains("hunter2"), "{message}");
    }
    assert_findings_after(OPTIONS, "options: {ip: 192.168.8.1, username: root, password_script: /etc/cluster/pw}", &[]);
    let secrets = |secrets: &str| format!("{OPTIONS}\n    secrets: {{{secrets}}}");
    assert_findings_after(OPTIONS, &secrets("password: {file: ./bmc.pw}, ssh_options: {env: BMC_KEY}"), &[]);
    for bad in ["hunter2", "{}", "{file: a, env: B}", "{env: 'A B'}", "{file: ''}"] {
        let text = postgres_ha_with(&[(OPTIONS, &secrets(&format!("password: {bad}")))]);
        assert_eq!(findings_in(&text).len(), 1, "{bad}: {:?}", findings_in(&text));
        assert!(is_rejected(OPTIONS, &secrets(&format!("password: {bad}"))), "{bad}");
    }
    assert_findings_after(OPTIONS, &secrets("identity_file: {file: ./key}"), &["secret-twice @ identity_file"]);
    assert_findings_after(OPTIONS, &secrets("'-x': {file: ./key}"), &["bad-name @ '-x'"]);
    assert_findings_after(OPTIONS, &secrets("apikey: {file: ./key}"), &["unknown-fence-option @ apikey"]);
    assert_findings_after(
        OPTIONS,
        &secrets("snmp_priv_passwd: {file: ./key}"),
        &["unknown-fence-option @ snmp_priv_passwd"],
    );
}

#[test]
fn every_node_needs_a_fence_device() {
    let per_node = "perNode: {node01: {ip: 10.9.0.1}, node02: {ip: 10.9.0.2}}";
    let options = postgres_ha_with(&[(OPTIONS, "options: {username: root, identity_file: /key}"), (PLUGS, per_node)]);
    assert_eq!(findings_in(&options), [""; 0]);
    assert_findings_after(
        PLUGS,
        "",
        &["unfenced-node @ fenceDevices", "unfenced-node @ fenceDevices", "plugs-or-per-node @ kvmhost01"],
    );
    assert_findings_after(PLUGS, &format!("{PLUGS}\n    {per_node}"), &["plugs-or-per-node @ perNode"]);
    assert_findings_after(PLUGS, "plugs: {node01: vm1}", &["unfenced-node @ fenceDevices"]);
    assert!(message(&[(PLUGS, "plugs: {node01: vm1}")], "unfenced-node").contains("can fence node02"));
    let unknown = "plugs: {node01: vm1, node02: vm2, node03: vm3}";
    assert_findings_after(PLUGS, unknown, &["unknown-node @ node03: vm3"]);
    let unknown = "perNode: {node01: {ip: 10.9.0.1}, node02: {ip: 10.9.0.2}, nod3: {ip: 10.9.0.3}}";
    assert_findings_after(PLUGS, unknown, &["unknown-node @ nod3"]);
    for bad in ["a b", "a;b", " a", "a\\b", "$(id)", "`id`", ""] {
        let plugs = format!("plugs: {{node01: '{bad}', node02: vm2}}");
        assert_findings_after(PLUGS, &plugs, &[&format!("bad-plug @ node01: '{bad}'")]);
    }
    assert_findings_after(PLUGS, "plugs: {node01: '1,2', node02: 3}", &[]);
    assert_findings_after(PLUGS, "plugs: {node01: 'a:b=c', node02: Büro}", &[]);
    assert!(message(&[(PLUGS, "plugs: {node01: vm 1, node02: vm2}")], "bad-plug").contains("UUID"));
}

#[test]
fn two_nodes_cannot_share_an_outlet() {
    assert_findings_after(PLUGS, "plugs: {node01: vm1, node02: vm1}", &["duplicate-plug @ node02: vm1"]);
    let same = "perNode: {node01: {ip: 10.9.0.1}, node02: {ip: 10.9.0.1}}";
    assert_findings_after(PLUGS, same, &["duplicate-plug @ node02"]);
}

#[test]
fn a_fence_device_must_not_run_on_the_node_that_it_fences() {
    let at = |ip: &str| format!("options: {{ip: {ip}, username: root, identity_file: /key}}");
    for ip in ["192.168.8.11", "node01m", "node02h", "127.0.0.1", "localhost", "'::1'"] {
        assert_findings_after(OPTIONS, &at(ip), &[&format!("fence-device-on-its-node @ ip: {ip}")]);
    }
    let per_node = |one: &str, two: &str| format!("perNode: {{node01: {{ip: {one}}}, node02: {{ip: {two}}}}}");
    assert_findings_after(
        PLUGS,
        &per_node("10.9.0.1", "192.168.8.12"),
        &["fence-device-on-its-node @ ip: 192.168.8.12"],
    );
    assert_findings_after(PLUGS, &per_node("10.9.0.1", "192.168.8.11"), &["fence-device-on-node @ ip: 192.168.8.11"]);
    assert!(!is_rejected(PLUGS, &per_node("10.9.0.1", "192.168.8.11")), "the device works while the other node runs");
}

#[test]
fn fence_delays_are_reported_with_their_duration() {
    let delay = |delay: &str| format!("options: {{ip: 192.168.8.1, username: root, identity_file: /key, {delay}}}");
    assert_findings_after(OPTIONS, &delay("pcmk_delay_base: 12s"), &["static-fence-delay @ pcmk_delay_base: 12s"]);
    let message = message(&[(OPTIONS, &delay("pcmk_delay_base: 12s"))], "static-fence-delay");
    assert!(message.contains("by 12 s"), "{message}");
    // These give one of two nodes a head start.
    assert_findings_after(OPTIONS, &delay("pcmk_delay_base: 'node01:2s;node02:0'"), &[]);
    assert_findings_after(OPTIONS, &delay("pcmk_delay_max: 2s"), &[]);
    assert_findings_after(OPTIONS, &delay("pcmk_delay_max: soon"), &["option-value @ pcmk_delay_max: soon"]);
    assert_findings_after(OPTIONS, &delay("delay: 0"), &[]);
}

#[test]
fn fence_levels_only_accept_devices_that_can_fence_the_node() {
    let levels = |levels: &str| format!("{DEVICES}fenceLevels: {{{levels}}}\n");
    assert_findings_after(DEVICES, &levels("node01: [[kvmhost01]]"), &[]);
    assert_findings_after(
        DEVICES,
        &levels("node03: [[kvmhost01]]"),
        &["unknown-node @ node03", "level-cannot-fence @ kvmhost01"],
    );
    assert_findings_after(DEVICES, &levels("node01: [[kvmhost1]]"), &["unknown-fence-device @ kvmhost1"]);
    assert!(message(&[(DEVICES, &levels("node01: [[kvmhost1]]"))], "unknown-fence-device").contains("`kvmhost01`?"));
    assert_findings_after(DEVICES, &levels("node01: []"), &["empty-level @ node01"]);
    assert_findings_after(DEVICES, &levels("node01: [[kvmhost01], []]"), &["empty-level @ node01"]);
    assert_findings_after(DEVICES, &levels("node01: [[kvmhost01], [kvmhost01]]"), &["duplicate-device @ kvmhost01"]);
    assert_findings_after(DEVICES, &levels("node01: kvmhost01"), &["wrong-type @ kvmhost01"]);
    let only = "  pdu: {agent: fence_apc, options: {ip: 192.168.8.2, username: apc, identity_file: /key}, plugs: {node02: 2}}\n";
    let pdu = format!("{DEVICES}{only}fenceLevels: {{node01: [[kvmhost01, pdu]]}}\n");
    assert_findings_after(DEVICES, &pdu, &["level-cannot-fence @ pdu"]);
}

#[test]
fn services_need_fencing_or_a_reason_to_go_without() {
    assert_findings_after(DEVICES, "", &["no-fencing @ service01"]);
    assert!(message(&[(DEVICES, "")], "no-fencing").contains("still write to volume data00"));
    assert_findings_after(DEVICES, "fencing: {none: \"a test\"}\n", &[]);
    assert_findings_after(DEVICES, "fencing: {none: ' '}\n", &["no-reason @ none: ' '"]);
    assert!(is_rejected(DEVICES, "fencing: {}\n") && is_rejected(DEVICES, "fencing: none\n"));
    let both = format!("{DEVICES}fencing: {{none: \"a test\"}}\n");
    assert_findings_after(DEVICES, &both, &["fencing-none-with-devices @ none: \"a test\""]);
    let gone = postgres_ha_with(&[(DEVICES, ""), ("autostart: false", "state: absent")]);
    assert_eq!(findings_in(&gone), [""; 0], "a removed service needs no fencing");
}

#[test]
fn an_invalid_fence_device_is_reported_only_once() {
    assert_findings_after(AGENT, "agnt: fence_virsh", &["unknown-key @ agnt"]);
    assert_findings_after("kvmhost01:", "1host:", &["bad-name @ 1host"]);
}

#[test]
fn unknown_agents_and_options_are_warnings_with_a_suggestion() {
    assert_findings_after(AGENT, "agent: fence_virs", &["unknown-fence-agent @ agent: fence_virs"]);
    assert!(message(&[(AGENT, "agent: fence_virs")], "unknown-fence-agent").contains("did you mean `fence_virsh`?"));
    let options = "options: {ip: 192.168.8.1, usrname: root, identity_file: /key}";
    assert_findings_after(
        OPTIONS,
        options,
        &["missing-fence-option @ kvmhost01", "unknown-fence-option @ usrname: root"],
    );
    assert!(message(&[(OPTIONS, options)], "unknown-fence-option").contains("did you mean `username`?"));
    assert!(!is_rejected(OPTIONS, options));
}

fn codes(rest: &str) -> Vec<&'static str> {
    loaded(rest, crate::spec::SpecFolder::of("c.yaml".as_ref())).findings.iter().map(|it| it.finding.code).collect()
}

fn loaded(rest: &str, folder: crate::spec::SpecFolder<'_>) -> crate::spec::LoadedSpec {
    let start = "apiVersion: bricklayer/v1\ncluster: c\ntransport: {ssh: {user: root}}\n\
                 nodes: {a: {id: 1, disk: /data1}, b: {id: 2, disk: /data1}}\n\
                 services: {one: {storage: 1GiB}, two: {storage: 1GiB}}\n";
    crate::spec::in_folder("c.yaml", format!("{start}{rest}\n").into(), folder)
}

#[test]
fn a_spec_without_fencing_has_one_error_whose_choices_can_be_pasted() {
    let findings = loaded("", crate::spec::SpecFolder::of("c.yaml".as_ref())).findings;
    let [error] = &findings[..] else { panic!("{findings:#?}") };
    let mut choices: Vec<String> = Vec::new();
    for line in error.finding.hint.as_ref().unwrap().lines().skip(1) {
        match line.strip_prefix("  ") {
            Some(line) => choices.last_mut().unwrap().extend([line, "\n"]),
            None => choices.push(String::new()),
        }
    }
    let pasted: Vec<_> = choices.iter().map(|it| codes(&it.replace("ADDRESS", "device"))).collect();
    assert_eq!(pasted, [vec![], vec![], vec!["controller-only"]], "{choices:#?}");
    assert_eq!(codes(&choices[0]), ["smart-plug"; 2], "the placeholders pass as addresses");
}

#[test]
fn a_mistake_in_smart_plugs_is_reported_once() {
    for (value, code) in [
        ("{addresses: {a: 10.0.0.1, b: 10.0.0.2}}", "missing-key"),
        ("{password: {env: P}, addresses: {a: 10.0.0.1}}", "unfenced-node"),
        ("{password: {env: P}, addresses: {a: 10.0.0.1, b: 10.0.0.1}}", "duplicate-plug"),
        ("{password: {env: P}, addresses: {a: 10.0.0.1, b: 'http://10.0.0.2/'}}", "smart-plug"),
        ("{password: {env: P}, addresses: {a: 10.0.0.1, b: 10.0.0.300}}", "smart-plug"),
    ] {
        assert_eq!(codes(&format!("smartPlugs: {value}")), [code], "{value}");
    }
}

#[test]
fn validate_demands_what_the_source_of_an_agent_demands() {
    let (password, plugs) = ("secrets: {password: {env: P}}", "plugs: {a: '100', b: '101'}");
    let missing = "missing-fence-option";
    for (device, expected) in [
        (format!("pve, options: {{ip: h, pve_node_auto: '1'}}, {password}, {plugs}"), &[][..]),
        (format!("pve, options: {{ip: h}}, {password}, plugs: {{a: '100', b: b}}"), &[missing, "bad-plug"]),
        (format!("virsh, options: {{ip: h, username: u}}, {plugs}"), &[missing]),
        (format!("virsh, options: {{ipaddr: h, login: u, identity_file: /key}}, {plugs}"), &[]),
        (format!("apc_snmp, options: {{ip: h}}, {plugs}"), &[]),
        (format!("ipmilan, options: {{ip: h}}, {plugs}"), &["ignored-plugs"]),
        ("ipmilan, options: {port_as_ip: '1'}, plugs: {a: bmc1, b: bmc2}".to_owned(), &[]),
        (format!("redfish, {password}, perNode: {{a: {{username: u}}, b: {{username: v}}}}"), &[missing]),
    ] {
        let mut found = codes(&format!("fenceDevices: {{d: {{agent: fence_{device}}}}}"));
        found.retain(|code| *code != "controller-only");
        assert_eq!(found, expected, "{device}");
    }
}

#[test]
fn an_own_agent_is_a_script_in_the_folder_of_the_spec() {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in [("good", "#!/bin/sh\n"), ("windows", "#!/bin/sh\r\n"), ("binary", "\x7fELF")] {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    let load = |agent: &str, program: &str| {
        let device = format!("fenceDevices: {{d: {{agent: {agent}, program: {program}, plugs: {{a: a, b: b}}}}}}");
        loaded(&device, crate::spec::SpecFolder::OnDisk(folder.path()))
    };
    let good = load("fence_own", "./good");
    assert_eq!(good.findings, []);
    assert_eq!(good.spec.unwrap().source_files(), [("good".into(), b"#!/bin/sh\n"[..].into())].into());
    let outside = folder.path().join("good").display().to_string();
    let bad = ["./windows", "./binary", "./missing", "../good", &outside].map(|it| load("fence_own", it));
    for loaded in bad.into_iter().chain([load("fence_aws", "./good")]) {
        assert_eq!(loaded.findings.iter().map(|it| it.finding.code).collect::<Vec<_>>(), ["fence-program"]);
    }
}
