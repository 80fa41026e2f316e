//! Renders random specs to `cluster.conf` and imports them again.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use proptest::prelude::*;

use super::cluster_conf;
use crate::desired::{FenceDevice, Spec, check_all};
use crate::import::{SecretFiles, from_files};
use crate::model::{SecretRef, Source};
use crate::spec;

/// OCF resource agents that rgmanager also has, with sample parameters. `*` stands for a random name.
const APPLICATIONS: [(&str, &str); 10] = [
    ("apache", "configfile: /etc/*.conf, options: -DSSL"),
    ("pgsql", "config: /srv/*/postgresql.conf, pgdata: /srv/*, pgdba: postgres"),
    ("named", "named_config: /etc/*.conf"),
    ("slapd", "config: /etc/*.conf"),
    ("oracle", "sid: db*, home: /opt/oracle, user: oracle"),
    ("exportfs", "clientspec: 10.0.0.0/8, directory: /srv/*, fsid: 7, options: rw"),
    ("LVM-activate", "vgname: vg*, vg_access_mode: tagging"),
    ("SAPInstance", "InstanceName: A01_*"),
    ("SAPDatabase", "SID: A*, DBTYPE: ORA"),
    ("Filesystem", "device: //nas/*, directory: /srv/*, fstype: cifs, options: guest"),
];

/// The YAML of a spec that `cluster.conf` can express.
fn expressible() -> impl Strategy<Value = String> {
    (2_usize..5, any::<bool>()).prop_flat_map(|(count, has_second_link)| {
        let fencing = prop_oneof![Just("plugs"), Just("perNode"), Just("levels"), Just("one level")];
        let domains = prop::collection::vec((any::<[bool; 3]>(), prop::collection::vec(1_u32..=100, count), 1..=count), 0..3);
        let resource = prop_oneof![
            (1_u8..250, any::<bool>()).prop_map(|(host, link)| format!("ip: {{address: 10.9.0.{host}, monitorLink: {link}}}")),
            (1_u8..250).prop_map(|host| format!("ip: {{address: 10.8.0.{host}/24, interface: eth1}}")),
            "[a-z]{3,9}".prop_map(|script| format!("lsb: {script}")),
            ("[a-z]{3,9}", prop_oneof![Just("ext4"), Just("gfs2"), Just("xfs")]).prop_map(|(name, kind)| format!(
                "ocf: {{agent: heartbeat:Filesystem, parameters: {{device: /dev/{name}, directory: /{name}, fstype: {kind}}}}}"
            )),
            "[a-z]{3,9}".prop_map(|name| format!(
                "ocf: {{agent: heartbeat:Filesystem, parameters: {{device: 'nas:/{name}', directory: /{name}, fstype: nfs}}}}"
            )),
            "[a-z]{3,9}".prop_map(|name| format!("ocf: {{agent: heartbeat:mysql, parameters: {{config: /etc/{name}}}}}")),
            (prop::sample::select(&APPLICATIONS[..]), "[a-z]{3,4}").prop_map(|((agent, parameters), name)| {
                format!("ocf: {{agent: heartbeat:{agent}, parameters: {{{}}}}}", parameters.replace('*', &name))
            }),
        ];
        let recovery = prop_oneof![
            Just(""),
            Just("recovery: relocate, "),
            Just("recovery: disable, "),
            Just("maxRestarts: 3, "),
            Just("maxRestarts: 2, restartWindow: 20m, "),
        ];
        let service = (any::<bool>(), recovery, 0_usize..4, prop::collection::vec(resource, 1..6));
        let services = prop::collection::vec(service, 1..4);
        (2_u32..60, fencing, domains, services)
            .prop_map(move |(token, fencing, domains, services)| text(count, has_second_link, token, fencing, &domains, &services))
    })
}

type RandomDomain = ([bool; 3], Vec<u32>, usize);
type RandomService = (bool, &'static str, usize, Vec<String>);

fn text(
    count: usize,
    second_link: bool,
    token: u32,
    fencing: &str,
    domains: &[RandomDomain],
    services: &[RandomService],
) -> String {
    let each = |write: &dyn Fn(usize) -> String| (1..=count).map(write).collect::<Vec<_>>().join(", ");
    let mut text =
        format!("apiVersion: bricklayer/v1\ncluster: test\ntransport: ssh\ncorosync: {{token: {token}s}}\nnodes:\n");
    for node in 1..=count {
        let addresses = format!(", addresses: {{cluster: n{node}, storage: n{node}-b}}");
        writeln!(text, "  n{node}: {{id: {}{}}}", node * 3, if second_link { &addresses } else { "" }).unwrap();
    }
    let plugs = each(&|node| format!("n{node}: 'outlet{node}{}'", if node == 3 { ",spare" } else { "" }));
    let bmc = each(&|node| format!("n{node}: {{ip: 10.1.0.{node}}}"));
    text += "fenceDevices:\n";
    if fencing != "perNode" {
        writeln!(text, "  pdu: {{agent: fence_apc, options: {{ip: 10.1.1.1, username: a}}, secrets: {{password: {{env: PDU}}}}, plugs: {{{plugs}}}}}").unwrap();
    }
    if fencing != "plugs" {
        writeln!(text, "  bmc: {{agent: fence_ipmilan, options: {{lanplus: 1}}, secrets: {{password: {{env: BMC}}}}, perNode: {{{bmc}}}}}").unwrap();
    }
    if fencing == "levels" {
        writeln!(text, "fenceLevels: {{{}}}", each(&|node| format!("n{node}: [[bmc], [pdu]]"))).unwrap();
    }
    if fencing == "one level" {
        writeln!(text, "fenceLevels: {{{}}}", each(&|node| format!("n{node}: [[bmc, pdu]]"))).unwrap();
    }
    if !domains.is_empty() {
        text += "failoverDomains:\n";
    }
    for (number, ([ordered, restricted, failback], priorities, members)) in domains.iter().enumerate() {
        let nodes: Vec<_> = (1..=*members).map(|node| format!("n{node}: {}", priorities[node - 1])).collect();
        let failback = *failback && *ordered;
        writeln!(
            text,
            "  d{number}: {{ordered: {ordered}, restricted: {restricted}, failback: {failback}, nodes: {{{}}}}}",
            nodes.join(", ")
        )
        .unwrap();
    }
    text += "services:\n";
    for (number, (autostart, recovery, domain, resources)) in services.iter().enumerate() {
        let domain = if *domain < domains.len() { format!("failoverDomain: d{domain}, ") } else { String::new() };
        let resources: Vec<_> = resources.iter().map(|resource| format!("{{{resource}}}")).collect();
        writeln!(
            text,
            "  s{number}: {{autostart: {autostart}, {recovery}{domain}resources: [{}]}}",
            resources.join(", ")
        )
        .unwrap();
    }
    text
}

/// Replaces the references to secrets by their values, because an import writes the values to new files.
fn with_values(spec: &mut Spec, value: impl Fn(&SecretRef) -> String) {
    for FenceDevice { secrets, .. } in spec.fence_devices.values_mut() {
        for secret in secrets.values_mut() {
            *secret = SecretRef::Env(value(secret));
        }
    }
}

fn value_of(secret: &SecretRef) -> String {
    match secret {
        SecretRef::Env(name) => format!("the <value> of \"{name}\""),
        SecretRef::File(path) => panic!("{} is not in the spec", path.display()),
    }
}

proptest! {
    #[test]
    fn importing_a_rendered_spec_gives_the_same_spec(text in expressible()) {
        let Some(mut spec) = spec::from_bytes("t", text.clone().into_bytes()).spec else {
            // Random names and addresses can be used twice.
            return Err(TestCaseError::reject("the spec is invalid"));
        };
        let rendered = cluster_conf(&spec, 7, None, &|secret| Ok(value_of(secret))).unwrap();
        prop_assert!(rendered.findings.0.is_empty(), "{:#?}", rendered.findings);
        let source = Source { name: "cluster.conf".to_owned(), text: rendered.text.clone() };
        let mut draft = from_files(&[source], SecretFiles::new("t.secrets")).unwrap();
        let files: BTreeMap<String, String> = draft.secrets.values().clone();
        with_values(&mut spec, value_of);
        with_values(&mut draft.spec, |secret| match secret {
            SecretRef::File(path) => files[path.file_name().unwrap().to_str().unwrap()].clone(),
            SecretRef::Env(name) => panic!("{name} is not in cluster.conf"),
        });
        prop_assert!(!check_all(&draft.spec).has_errors());
        // `import` accepts a database without a volume.
        let is_accepted = draft.spec.exceptions.remove(&crate::desired::Exception::DatabaseStorage).is_some();
        prop_assert_eq!(is_accepted, !std::mem::take(&mut spec.errors_if_new).is_empty());
        prop_assert_eq!(&draft.spec, &spec, "{}\n{}", text, rendered.text);
    }
}

#[test]
fn what_rgmanager_cannot_express_is_reported() {
    let text = include_str!("../../../../specs/postgres-ha.yaml");
    let spec = spec::from_bytes("t", text.into()).spec.unwrap();
    let rendered = cluster_conf(&spec, 2, None, &|_| Ok("(secret)".to_owned())).unwrap();
    let findings: Vec<_> =
        rendered.findings.0.iter().map(|found| format!("{}: {}", found.path, found.message)).collect();
    insta::assert_snapshot!(format!("{}\n{}", rendered.text, findings.join("\n")));
}

#[test]
fn attributes_that_the_schema_of_rhel_6_rejects_are_not_written() {
    let resources = APPLICATIONS.map(|(agent, parameters)| {
        format!("ocf: {{agent: heartbeat:{agent}, parameters: {{{}}}}}", parameters.replace('*', "x"))
    });
    let text = text(3, false, 10, "plugs", &[], &[(true, "", 0, resources.to_vec())]);
    let text = text.replace("username: a", "username: a, ssh: 1, disable_timeout: 0").replace(", user: oracle", "");
    let spec = spec::from_bytes("t", text.into()).spec.unwrap();
    let rendered = cluster_conf(&spec, 1, None, &|_| Ok(String::new())).unwrap();
    for expected in ["<SAPInstance InstanceName=\"A01_x\"/>", "<named config_file=", "secure=\"1\"", "port=\"spare\""] {
        assert!(rendered.text.contains(expected), "{expected}: {}", rendered.text);
    }
    assert!(!rendered.text.contains("orainstance") && rendered.findings.0[1].message.contains("`user`"));
    assert!(!rendered.text.contains("disable_timeout") && rendered.findings.0[0].message.contains("disable_timeout"));
}
