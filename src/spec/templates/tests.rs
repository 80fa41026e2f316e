use super::*;
use crate::desired::Spec;

const RELEASED: &str = include_str!("../../../tests/specs/quickstart.yaml");

fn with(spec: &str, templates: &[&str]) -> String {
    templates.iter().fold(spec.to_owned(), |text, it| add(&text, it, &Surroundings::default()).unwrap())
}

#[track_caller]
fn valid(text: &str) -> Spec {
    let loaded = crate::spec::from_bytes("c.yaml", text.into());
    loaded.spec.unwrap_or_else(|| panic!("{text}\n{:#?}", loaded.findings))
}

#[test]
fn an_office_has_at_most_sixty_lines_beside_the_files_of_the_wiki() {
    let text = with(&simulated_nodes("office"), &["samba", "mediawiki", "postgresql", "backups", "mail"]);
    assert_eq!(crate::spec::from_bytes("c.yaml", text.clone().into()).findings, [], "{text}");
    let is_file_of_wiki = |line: &&str| line.starts_with("            /") || line.starts_with(&" ".repeat(14));
    let lines = text.lines().filter(|line| !is_file_of_wiki(line)).count();
    assert!(lines <= 60 && text.lines().all(|line| line.len() <= 100), "{lines} lines:\n{text}");
    let backups: Vec<String> = valid(&text).backups.keys().map(ToString::to_string).collect();
    assert_eq!(backups, ["nightly-db", "nightly-files", "nightly-wiki", "nightly-wiki-files"]);
}

#[test]
fn each_pair_of_templates_is_valid_and_shares_no_secret() {
    let names = || names().filter(|it| *it != COMPOSE);
    for (first, second) in names().flat_map(|first| names().map(move |second| (first, second))) {
        let start = with(&simulated_nodes("c"), &[DEFAULT, first]);
        let Ok(text) = add(&start, second, &Surroundings::default()) else {
            assert!(first == second && ["samba", "nfs", "mediawiki", "backups"].contains(&first), "{first}, {second}");
            continue;
        };
        valid(&text);
        let is_shared = |name| {
            secret_files(&text).filter(|it| *it == name).count() > secret_files(&start).filter(|it| *it == name).count()
        };
        assert!(!secret_files(&start).any(is_shared), "{text}");
    }
}

#[test]
fn a_second_database_gets_its_own_name_address_port_and_password() {
    let text = with(&simulated_nodes("c"), &["mariadb", "mariadb", "mediawiki"]);
    for part in ["\n  mariadb:\n", "port: 3307", "192.168.7.99/24", "./mariadb-app.password", "127.0.0.1:3308"] {
        assert!(text.contains(part), "{part}\n{text}");
    }
}

#[test]
fn a_database_requires_tls_from_its_clients_unless_tls_is_off() {
    for (line, kind) in [("", "hostssl"), ("tls: true\n", "hostssl"), ("tls: false\n", "host")] {
        let text = with(&(simulated_nodes("c") + line), &["postgresql"]);
        assert!(text.contains(&format!("access: [{kind} all")), "{text}");
        valid(&text);
    }
}

#[test]
fn a_database_avoids_the_port_of_a_container() {
    let start = with(&simulated_nodes("c"), &["container"]).replace("\"80:80\"", "\"80:80\", \"5432:5432\"");
    assert!(with(&start, &["postgresql"]).contains("port: 5433"));
}

#[test]
fn a_spec_of_the_last_release_gets_disks_and_keeps_all_its_lines() {
    let old = RELEASED.replace("192.168.7.99/24", "10.1.2.3/29") + "\naccounts:\n  ann: {uid: 3000} # mine\n";
    let text = with(&old, &["samba", "backups"]);
    let mut new_lines = text.lines().map(|it| it.replace("disk: /bricks/data, ", ""));
    assert!(old.lines().all(|line| new_lines.any(|it| it == line)), "{text}");
    assert!(text.contains("10.1.2.6/29") && text.contains("team: {gid: 3001}"), "{text}");
    assert_eq!(valid(&text).volumes.values().last().unwrap().bricks[1].path.as_str(), "/bricks/data/files");
}

#[test]
fn lines_are_added_to_a_spec_as_people_save_it() {
    let plain = with(&simulated_nodes("c"), &["container"]);
    let double = |line: &str| format!("{}{line}\n", " ".repeat(line.len() - line.trim_start().len()));
    let indented: String = simulated_nodes("c").lines().map(double).collect();
    let one_line = "services: {a: {resources: [{ip: {address: 10.0.0.5}}]}, b: {state: absent}} # mine\n";
    for old in [
        plain.replace('\n', "\r\n"),
        plain.trim_end().to_owned(),
        format!("---\n{plain}# the end\n...\n"),
        plain.lines().map(|line| format!("  {line}\n")).collect::<Vec<_>>().concat(),
        format!("{indented}services:\n    a:\n        state: absent\n"),
        format!("{indented}{one_line}"),
        format!("{indented}services: {{}}\naccounts:\nbackups: ~\n"),
    ] {
        let text = with(&old, &["samba", "mediawiki", "backups"]);
        assert!(valid(&text).backups.len() >= 3, "{text}");
        assert_eq!(text.contains("\r\n"), !text.replace("\r\n", "").contains('\n'), "{text:?}");
        assert_eq!(text.contains("# mine"), old.contains("# mine"));
    }
    let json = r#"{"cluster": "c", "nodes": {"a": {"disk": "/d"}}}"#;
    assert!(matches!(add(json, "mail", &Surroundings::default()), Err(TemplateError::Form { .. })));
}
