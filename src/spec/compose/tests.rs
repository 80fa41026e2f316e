use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::SpecFolder;
use crate::desired::resources::application::Application;
use crate::desired::{Resource, Spec};
use crate::model::{Concealed, SpecContent, SpecVersion, StoredFiles};
use crate::spec::{self, LoadedSpec, templates};
use crate::view::diagnostics;

const SERVICE: &str = "
services:
  app:
    storage: 1GiB
    resources:
      - ip: {address: 192.168.7.83/24}
      - compose: COMPOSE
";
pub(super) const WEB: &str = "services:\n  web:\n    image: nginx\n    ports: ['80:80']\n";
/// Compose files that use each rule of merging and interpolation.
const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/specs/compose");

pub(super) fn folder_with(files: &[(&str, &str)]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        fs::create_dir_all(folder.path().join(name).parent().unwrap()).unwrap();
        fs::write(folder.path().join(name), text).unwrap();
        fs::set_permissions(folder.path().join(name), fs::Permissions::from_mode(0o600)).unwrap();
    }
    folder
}

pub(super) fn load(folder: &Path, compose: &str) -> LoadedSpec {
    let text = templates::simulated_nodes("test") + &SERVICE.replace("COMPOSE", compose);
    spec::in_folder("c.yaml", text.into(), SpecFolder::OnDisk(folder))
}

#[track_caller]
pub(super) fn valid(loaded: LoadedSpec) -> Spec {
    loaded.spec.unwrap_or_else(|| panic!("{}", diagnostics::human(&loaded.source, &loaded.findings, false)))
}

pub(super) fn application(spec: &Spec) -> &Application {
    let compose = spec.services["app"]
        .resources
        .iter()
        .find_map(|it| if let Resource::Compose(it) = it { Some(it) } else { None });
    &compose.unwrap().application.0
}

fn containers(spec: &Spec) -> Value {
    let mut all = json!(application(spec).containers);
    for (name, container) in &application(spec).containers {
        all[name]["image"] = container.image.clone().into();
        all[name]["ports"] = container.ports.iter().map(|(_, it)| it.as_str()).collect();
        all[name]["files"] = container.files.keys().map(String::as_str).collect();
    }
    all
}

/// Each finding as `FILE:LINE: MESSAGE`.
pub(super) fn findings(files: &[(&str, &str)]) -> Vec<String> {
    let folder = folder_with(files);
    let loaded = load(folder.path(), "./compose.yaml");
    let lines = loaded
        .findings
        .iter()
        .filter(|it| it.finding.code != "unused-address")
        .map(|it| format!("{}:{}: {}", it.source(&loaded.source).name, it.at.line, it.finding.message));
    lines.map(|it| it.replace(&format!("{}/", folder.path().display()), "")).collect()
}

#[test]
fn a_file_that_cannot_be_read_has_no_further_findings() {
    let folder = folder_with(&[("compose.yaml", &WEB.replace("    image", "\timage"))]);
    let findings = load(folder.path(), "./compose.yaml").findings;
    assert_eq!(findings.iter().map(|it| it.finding.code).collect::<Vec<_>>(), ["yaml"]);
}

/// `soak` compares the same files with Docker Compose.
#[test]
fn the_examples_are_read_as_docker_compose_reads_them() {
    for name in ["forms", "merging"] {
        let spec = valid(load(&Path::new(EXAMPLES).join(name), "./compose.yaml"));
        let mut lines = Vec::new();
        for (container, fields) in containers(&spec).as_object().unwrap() {
            let is_set = |it: &Value| ![json!(null), json!({}), json!([])].contains(it);
            let fields = fields.as_object().unwrap().iter().filter(|(_, it)| is_set(it));
            lines.extend(fields.map(|(key, value)| format!("{container} {key} {value}")));
        }
        insta::assert_snapshot!(name, lines.join("\n"));
    }
}

#[test]
fn one_run_locates_all_that_cannot_work() {
    let text = "services:
  web:
    build: .
    enviroment: {A: b}
    ports: ['80:80', 'eighty:80', '3000']
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - /etc/data:/data
      - ../other:/other
      - unknown:/unknown
    depends_on: [bd]
  db:
    image: postgres:${VERSION:?choose one}
    env_file: missing.env
    labels: {a: b}
    pid: host
    ports: ['80:5432']
";
    let expected = [
        ".env:2: this line sets no variable",
        "compose.yaml:3: the nodes build no images",
        "compose.yaml:4: unknown key `enviroment`",
        "compose.yaml:5: 192.168.7.83:80 is published twice",
        "compose.yaml:5: this is not a pair of ports",
        "compose.yaml:5: port 3000 is not published",
        "compose.yaml:7: there is no Docker socket, because only the cluster may start containers",
        "compose.yaml:8: a failover would lose the files in /etc/data",
        "compose.yaml:9: ../other is not on the storage of the service",
        "compose.yaml:10: there is no volume `unknown`",
        "compose.yaml:11: there is no service `bd`",
        "compose.yaml:13: VERSION has no value: choose one",
        "compose.yaml:14: missing.env does not exist",
        "compose.yaml:15: `labels` has no effect",
        "compose.yaml:16: a container must have processes of its own, so that a stop ends them all",
    ];
    assert_eq!(findings(&[("compose.yaml", text), (".env", "A=1\nmy password\n")]), expected);
}

#[test]
fn a_missing_variable_in_a_list_is_the_only_error() {
    let text = "services:\n  web:\n    image: nginx\n    environment:\n      - A=${B:?set it}\n      - C=1\n";
    assert_eq!(findings(&[("compose.yaml", text)]), ["compose.yaml:5: B has no value: set it"]);
}

#[test]
fn settings_that_would_break_the_node_or_the_start_are_refused_first() {
    let text = format!(
        "{WEB}    networks: {{lan: {{ipv4_address: 192.168.8.12}}}}
    scale: 1
    cap_add: [NET_ADMN]
    sysctls: {{vm.max_map_count: 1}}
    volumes: [/dev/dri:/dev/dri]
  twin: {{image: twin, networks: {{lan: {{ipv4_address: 192.168.8.12}}}}}}
networks: {{lan: {{ipam: {{config: [{{subnet: 192.168.8.0/24}}]}}}}}}
"
    );
    let expected = [
        "compose.yaml:5: another container has 192.168.8.12",
        "compose.yaml:7: this value is not valid",
        "compose.yaml:8: vm.max_map_count is a setting of the whole node",
        "compose.yaml:9: /dev/dri is a device",
        "compose.yaml:10: the subnet of network lan overlaps 192.168.8.11/32, which the cluster uses",
    ];
    assert_eq!(findings(&[("compose.yaml", &text)]), expected);
}

#[test]
fn no_message_shows_a_line_with_variables() {
    let folder =
        folder_with(&[("compose.yaml", WEB), (".env", "A=hunter2$tail\nB=\"hunter2\nhunter2 !\nC=${hunter2\n")]);
    let loaded = load(folder.path(), "./compose.yaml");
    let text = diagnostics::human(&loaded.source, &loaded.findings, false) + &format!("{loaded:?}");
    assert!(text.contains(".env:4") && !text.contains("hunter2") && !text.contains("tail"), "{text}");
}

#[test]
fn files_from_windows_are_read_like_clean_ones() {
    let (text, variables) = (format!("{WEB}    env_file: .env\n"), "A=\"one\ntwo\"\nB=ä\n");
    let [clean, saved] =
        [|it: &str| it.to_owned(), |it: &str| format!("\u{feff}{}", it.replace('\n', "\r\n"))].map(|save| {
            let folder = folder_with(&[("compose.yaml", &save(&text)), (".env", &save(variables))]);
            containers(&valid(load(folder.path(), "compose.yaml")))
        });
    assert_eq!((&saved, &clean["web"]["environment"]), (&clean, &json!({"A": "one\ntwo", "B": "ä"})));
}

#[test]
fn cycles_and_copies_without_end_are_refused() {
    let doubled = (1..40).map(|it| format!("V{it}=${{V{0}}}${{V{0}}}\n", it - 1)).collect::<Vec<_>>().concat();
    let aliases = (1..30).map(|it| format!("x-{it}: &a{it} [*a{0}, *a{0}]\n", it - 1)).collect::<Vec<_>>().concat();
    for (text, variables, part) in [
        (WEB.to_owned(), format!("V0=x\n{doubled}"), "larger than 4 MiB"),
        (format!("x-0: &a0 [{}]\n{aliases}{WEB}", "x, ".repeat(100)), String::new(), "is too large"),
        (format!("x-deep: {}{}\n{WEB}", "[".repeat(40), "]".repeat(40)), String::new(), "nested more than"),
        (format!("{WEB}    user: '{}{}'\n", "${A:-".repeat(99), "}".repeat(99)), String::new(), "not a valid variable"),
        (format!("{WEB}#{}\n", " ".repeat(1 << 20)), String::new(), "larger than 1 MiB"),
        (format!("include: [compose.yaml, compose.yaml]\n{WEB}"), String::new(), "include each other"),
        (format!("{WEB}    extends: web\n"), String::new(), "extends itself"),
        (format!("{WEB}    depends_on: [db]\n  db: {{image: db, links: [web]}}\n"), String::new(), "depends on itself"),
        (format!("{WEB}    env_file: ../.env\n"), String::new(), "outside the folder"),
        (String::new(), String::new(), "no container to run"),
    ] {
        let found = findings(&[("compose.yaml", &text), (".env", &variables)]);
        assert!(found.iter().any(|it| it.contains(part)), "{part}: {found:?}");
    }
}

pub(super) fn stored(spec: &Spec) -> StoredFiles {
    let content =
        SpecContent { text: spec.written.0.clone(), secrets: [].into(), files: Concealed(spec.source_files()) };
    let version = SpecVersion::read("1\t1-aaaaaa\t\ttest\t0.3.0\tf00\t2027-01-02T10:00:00Z\tann").unwrap();
    StoredFiles::read(content.line(&version, &|_| unreachable!()).unwrap().splitn(10, '\t').last().unwrap()).unwrap()
}

#[test]
fn configuration_is_copied_and_a_node_reads_the_same_without_the_data() {
    let volumes = "./conf:/conf, ./data:/data, ./data/app.ini:/app.ini, ./new:/new, ./z.txt:/z, .:/project";
    let text = format!("{WEB}    volumes: [{volumes}]\n    environment: [A]\n");
    let files = [
        ("compose.yaml", text.as_str()),
        (".env", "A=1"),
        ("conf/.htaccess", "deny"),
        ("conf/logo.png", "\0"),
        ("conf/site.conf~", "old"),
        ("data/app.ini", "a = b"),
        ("data/app.sqlite", "\0"),
        ("z.txt", ""),
    ];
    let folder = folder_with(&files);
    let outside = folder.path().join("compose.yaml").display().to_string();
    for (base, name, stored_in) in
        [(folder.path(), "./compose.yaml", ".env"), (Path::new("/"), &*outside, "kept.secrets")]
    {
        let loaded = load(base, name);
        assert_eq!(loaded.findings.iter().filter(|it| it.finding.code == "compose-data").count(), 2);
        let spec = valid(loaded);
        assert_eq!(
            containers(&spec)["web"]["files"],
            json!(["conf/.htaccess", "conf/logo.png", "data/app.ini", "z.txt"])
        );
        assert!(spec.source_files().keys().next().unwrap().starts_with(stored_in));
        let stored = stored(&spec);
        let on_node = valid(spec::in_folder("c.yaml", stored.spec().into(), SpecFolder::Stored(&stored)));
        assert!(application(&on_node) == application(&spec), "{:#}", containers(&on_node));
    }
}

#[test]
fn a_compose_file_in_a_folder_of_specs_is_no_spec() {
    let text = templates::simulated_nodes("test");
    let folder =
        folder_with(&[("compose.yaml", WEB), ("wiki/docker-compose.yml", WEB), ("compose-cluster.yaml", &text)]);
    let listing = spec::list(folder.path()).unwrap();
    assert_eq!((listing.specs, listing.skipped), (vec![folder.path().join("compose-cluster.yaml")], vec![]));
}

mod soak {
    use super::*;

    /// The containers, also of an application that has errors.
    fn read(folder: &Path, compose: &str) -> (Value, Vec<String>) {
        let text = templates::simulated_nodes("test") + &SERVICE.replace("COMPOSE", compose);
        let mut root = spec::yaml_parser::parse(&text).0.unwrap();
        spec::short_keys::expand(&mut root);
        let mut spec = spec::reader::read(&root).unwrap().spec;
        super::super::read_all(&mut spec, &mut root, SpecFolder::OnDisk(folder));
        let errors = load(folder, compose)
            .findings
            .into_iter()
            .filter(|it| it.finding.severity == crate::model::Severity::Error);
        (containers(&spec), errors.map(|it| it.finding.message).collect())
    }

    /// `docker compose config` prints each value in its longest form, with no variable and nothing left to merge.
    #[test]
    #[ignore = "needs Docker Compose, see tests/soak/compose"]
    #[expect(
        clippy::disallowed_methods,
        clippy::print_stdout,
        reason = "it runs another program, and lists the results"
    )]
    fn each_application_reads_like_its_form_from_docker_compose() {
        let program = std::env::var("DOCKER_COMPOSE").expect("the path of docker-compose");
        let roots = [Ok(EXAMPLES.to_owned()), std::env::var("COMPOSE_FOLDERS")].into_iter().flatten();
        let mut folders: Vec<_> = roots.flat_map(|it| fs::read_dir(it).unwrap()).map(|it| it.unwrap().path()).collect();
        folders.sort();
        let mut differences = Vec::new();
        for original in folders.iter().filter(|it| it.is_dir()) {
            let copy = tempfile::tempdir().unwrap();
            let folder = copy.path().join("app");
            assert!(std::process::Command::new("cp").arg("-r").args([original, &folder]).status().unwrap().success());
            let output = std::process::Command::new(&program)
                .arg("config")
                .current_dir(&folder)
                .env_clear()
                .env("HOME", "/~")
                .env("PWD", &folder)
                .output()
                .unwrap();
            assert!(output.status.success(), "{}: {output:?}", original.display());
            let text =
                String::from_utf8(output.stdout).unwrap().replace(folder.to_str().unwrap(), ".").replace("/~", "~");
            fs::write(folder.join("long.yaml"), text).unwrap();
            let names = ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];
            let (ours, errors) = read(&folder, names.into_iter().find(|it| folder.join(it).exists()).unwrap());
            let (theirs, _) = read(&folder, "{file: long.yaml, profiles: ['*']}");
            println!(
                "{}: {}",
                original.display(),
                if errors.is_empty() { "valid".to_owned() } else { errors.join("; ") }
            );
            let patch = ours.as_object().unwrap().keys().chain(theirs.as_object().unwrap().keys());
            for name in patch.collect::<std::collections::BTreeSet<_>>() {
                let keys = ours[name].as_object().or(theirs[name].as_object()).unwrap().keys();
                let differing = keys.filter(|key| ours[name][key] != theirs[name][key]);
                differences.extend(differing.map(|key| {
                    format!("{} {name} {key}\n  {}\n  {}", original.display(), ours[name][key], theirs[name][key])
                }));
            }
        }
        assert!(differences.is_empty(), "{}", differences.join("\n"));
    }
}
