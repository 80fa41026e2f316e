//! Files that Docker accepts, but with which an application would lose a password or data.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use super::SpecFolder;
use super::tests::{WEB, application, findings, folder_with, load, stored, valid};
use crate::model::Severity;
use crate::spec;
use crate::view::diagnostics;

/// The errors as `validate` prints them, on one line. None of them may keep a deployed application from loading.
#[track_caller]
fn errors_in(folder: &Path, compose: &str) -> String {
    let mut loaded = load(folder, compose);
    loaded.findings.retain(|it| it.finding.severity != Severity::Warning);
    let text = diagnostics::human(&loaded.source, &loaded.findings, false);
    assert!(loaded.spec.is_some(), "{text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// `line` is a key of the container, and `variables` the text of `.env`.
#[track_caller]
fn errors(line: &str, variables: &str) -> String {
    let folder = folder_with(&[("compose.yaml", &format!("{WEB}    {line}\n")), (".env", variables)]);
    errors_in(folder.path(), "./compose.yaml")
}

#[test]
fn a_password_that_would_be_empty_or_shorter_is_refused_and_not_shown() {
    let used = "environment: {DB_PASSWORD: '${A}'}";
    for (line, variables, part) in [
        (used, "", "A is not set"),
        ("environment: {A: '${DB_PASS}'}", "", "DB_PASS is not set"),
        ("environment: [POSTGRES_PASSWORD]", "", "POSTGRES_PASSWORD is not set"),
        ("environment: {DB: 'postgres://app:${A}@db/app'}", "", "A is not set"),
        ("environment: {DB: 'host=db password=${A}'}", "", "A is not set"),
        ("environment: {SMTP_HOST: mail, SMTP_PASSWORD: '${A}'}", "", "A is not set"),
        ("environment: {SMTP_HOST: mail, SMTP_PORT: '${B}', SMTP_PASSWORD: '${A}'}", "", "A is not set"),
        ("environment: {USERS: 'admin:$apr1$abc$def'}", "", "line 5 of compose.yaml has a `$`"),
        ("command: [redis-server, --requirepass, '${A}']", "", "A is not set"),
        ("command: serve --admin-token=$A", "", "A is not set"),
        ("entrypoint: redis-cli -a ${A} monitor", "", "A is not set"),
        ("configs: [c]\nconfigs: {c: {content: 'password = ${A}'}}", "", "A is not set"),
        ("environment: {DB_PASSWORD: hunter$hunter}", "", "line 5 of compose.yaml has a `$`"),
        ("environment: {DB_PASSWORD: hunter$X9}", "", "line 5 of compose.yaml has a `$`"),
        ("environment:\n      DB_PASSWORD: hunter #2", "", "cuts DB_PASSWORD short"),
        ("environment:\n      - DB_PASSWORD=hunter #2", "", "cuts DB_PASSWORD short"),
        ("environment: {DB_PASSWORD: 00123}", "", "has a number"),
        ("command: serve --password hunter&hunter", "", "ends inside a password"),
        ("command: serve --password ${A}", "A=hunter&2", "gets only a part"),
        ("command: serve --password ${A}", "A=hunter hunter", "gets only a part"),
        ("command: [sh, -c, 'serve --password \"${A}\"']", "A='hunter$2'", "the shell would change A"),
        ("hostname: ${DB_PASSWORD}", "DB_PASSWORD=hunter2", "would be visible"),
        (used, "A=ab$hunter", "line 1 of .env has a `$`"),
        (used, "A=\"hunter$X9\"", "line 1 of .env has a `$`"),
        (used, "B=${C}\nA=${B}", "line 1 of .env uses a variable that is not set"),
        (used, "A=\"hunter\"hunter", "text after its closing quote"),
        (used, "A='hunter'#2", "text after its closing quote"),
        (used, "A=hunter #2", "cuts its value short"),
        (used, "A= # fill this in", "becomes its value"),
        (used, "A=\"hunter\\tx\"", "control character"),
        ("env_file: .env", "DB_PASSWORD=hunter$X9", "line 1 of .env has a `$`"),
        ("env_file: .env", "DB_PASSWORD=${A}", "uses a variable that is not set"),
        ("env_file: .env", "DB=mysql://app:${A}@db", "uses a variable that is not set"),
        ("env_file: .env", "DB_PASSWORD\n", "without a value"),
        ("secrets: [s]\nsecrets: {s: {environment: A}}", "A=hunter #2", "cuts its value short"),
    ] {
        let text = errors(line, variables);
        assert!(text.contains(part) && !text.contains("hunter"), "{line} with {variables}: {text}");
    }
}

#[test]
fn a_password_that_is_as_written_is_accepted() {
    let used = "environment: {DB_PASSWORD: '${A}'}";
    for (line, variables) in [
        (used, "A="),
        (used, "A=x #optional"),
        (used, "A='a$b #c\"'"),
        (used, "A=a$$b#c # change this"),
        (used, "B=x\nA = \"${B}y\"   #old"),
        (used, "A=x\nCOUNT= # none\nDATA=$HOME/data\nOTHER=a #b"),
        ("environment: {DB_PASSWORD: '${A:-}', OTHER_PASSWORD: 12345, ADMIN_TOKEN: 'a$$b'}", ""),
        ("environment: {SMTP_HOST: '${A}', SMTP_PASSWORD: '${SMTP_PASSWORD}', OPENAI_API_KEY: }", ""),
        ("environment: {URL: 'http://${A}:${B}/a@b', DB_PASSWORD_FILE: '${C}'}", ""),
        ("command: serve --password ${A} ${MORE} -p ${PORT}", "A=x"),
        ("command: [serve, --password, '${A}']", "A='a b&c'"),
        ("command: [sh, -c, \"serve --password '${A}'\"]", "A='a$b'"),
        ("user: a\n  off: {image: a, profiles: [off], environment: [DB_PASSWORD=$A]}", ""),
    ] {
        assert_eq!(errors(line, variables), "", "{line} with {variables}");
    }
}

#[test]
fn optional_variables_get_one_warning() {
    let text = format!("{WEB}    environment: {{A: $ONE, B: '${{TWO}}', C: $ONE}}\n");
    let expected = [".env:1: 3 variables are not set, so they are empty: THREE, ONE, TWO"];
    assert_eq!(findings(&[("compose.yaml", &text), (".env", "D=$THREE")]), expected);
}

#[test]
fn a_missing_quote_is_reported_in_its_own_line() {
    let found = findings(&[("compose.yaml", WEB), (".env", "A=\"abc\nB=1\nC=\"d e\"\n")]);
    assert_eq!(found, [".env:1: this value has no closing quote"]);
}

#[test]
fn messages_have_the_name_of_a_variable_in_place_of_its_value() {
    let text = format!("{WEB}    networks: [$A]\n    depends_on: [$B]\n    tmpfs: ['/t:$C']\n");
    let found = findings(&[("compose.yaml", &text), (".env", "A=hunter2\nB=abc\nC=ro,hunter3")]).join("\n");
    assert!(["`${A}`", "`${B}`", "`${C}`"].iter().all(|it| found.contains(it)) && !found.contains("hunter"), "{found}");
}

#[test]
fn only_a_file_with_secrets_must_be_private() {
    for (line, variables, is_refused) in [
        ("env_file: .env", "DB_PASSWORD=x", true),
        ("env_file: .env", "DB=redis://:x@db", true),
        ("command: [serve, --password, $A]", "A=x", true),
        ("secrets: [s]\nsecrets: {s: {file: .env}}", "A=x", true),
        ("env_file: .env", "TZ=UTC\nDB_PASSWORD=\nBASIC_AUTH=false", false),
    ] {
        let folder = folder_with(&[("compose.yaml", &format!("{WEB}    {line}\n")), (".env", variables)]);
        fs::set_permissions(folder.path().join(".env"), fs::Permissions::from_mode(0o644)).unwrap();
        assert_eq!(errors_in(folder.path(), "compose.yaml").contains("chmod 600"), is_refused, "{variables}");
    }
}

#[test]
fn a_folder_that_is_not_copied_is_refused_until_it_is_marked() {
    let many: Vec<String> = (0..1500).map(|it| format!("data/{it}.conf")).collect();
    for (source, names, reason) in [
        ("data", vec!["data/app.db"], "data/app.db is a binary file"),
        ("data", vec!["data/old/NOT-COPIED"], "data/old is marked as data"),
        ("data", many.iter().map(String::as_str).collect(), "more than 1,000 files"),
        (".", vec![], "the folder of the Compose file"),
    ] {
        let text = format!("{WEB}    volumes: ['./{source}:/data']\n");
        let files: Vec<_> = names.into_iter().map(|it| (it, "\0")).chain([("compose.yaml", &*text)]).collect();
        let folder = folder_with(&files);
        assert!(errors_in(folder.path(), "compose.yaml").contains(reason), "{reason}");
        fs::write(folder.path().join(source).join("NOT-COPIED"), "").unwrap();
        assert_eq!(errors_in(folder.path(), "compose.yaml"), "");
    }
    let found = findings(&[("compose.yaml", &format!("{WEB}    volumes: ['./site:/site:ro']\n"))]);
    assert_eq!(found, ["compose.yaml:5: site does not exist, so /site would be an empty folder"]);
}

#[test]
fn two_applications_do_not_share_data_by_accident() {
    let first = format!("{WEB}    volumes: [./data:/data, db:/db]\nvolumes: {{db: }}\n");
    let wiki = "services:\n  wiki: {image: wiki, volumes: [./data:/data]}\n";
    let included = format!("include: [wiki/compose.yaml]\n{first}");
    let overridden = "{file: compose.yaml, overrides: [wiki/compose.yaml]}";
    let errors = |first: &str, second: &str, compose| {
        errors_in(folder_with(&[("compose.yaml", first), ("wiki/compose.yaml", second)]).path(), compose)
    };
    assert!(errors(&first, wiki, overridden).contains("add `include: [wiki/compose.yaml]` to compose.yaml"));
    assert_eq!(errors(&first, "services: {web: {image: other, volumes: [./data:/more]}}", overridden), "");
    assert_eq!(errors(&included, wiki, "compose.yaml"), "");
    assert!(errors(&included, &format!("{wiki}volumes: {{db: }}"), "compose.yaml").contains("a volume `db`"));
    assert!(errors(&included, &wiki.replace("wiki:", "web:"), "compose.yaml").contains("a service `web`"));

    let folder = folder_with(&[("compose.yaml", &first), ("wiki/compose.yaml", wiki), ("wiki.yaml", wiki)]);
    for (second, part) in
        [("./wiki/compose.yaml", "`include: [wiki/compose.yaml]`"), ("wiki.yaml", "its own `storage`")]
    {
        let found = load(folder.path(), &format!("./compose.yaml\n      - compose: {second}")).findings;
        assert!(found.iter().any(|it| it.finding.hint.as_ref().is_some_and(|it| it.contains(part))), "{found:?}");
    }
    let folder =
        folder_with(&[("compose.yaml", &format!("{WEB}    volumes: [../a/data:/a, ~/b/data:/b, ../data:/c]\n"))]);
    let hints = format!("{:?}", load(folder.path(), "compose.yaml").findings);
    assert!(["a/data:/a", "b/data:/b", "parent/data:/c"].iter().all(|it| hints.contains(it)), "{hints}");
}

#[test]
fn a_stored_spec_knows_which_files_are_executable() {
    let text = format!("{WEB}    volumes: [./init:/init]\n");
    let files = [("init/sourced.sh", "#!/bin/sh"), ("init/run.sh", "#!/bin/sh"), ("init/plain", "true")];
    let folder = folder_with(&[&files[..], &[("compose.yaml", &text)]].concat());
    for name in ["init/run.sh", "init/plain"] {
        fs::set_permissions(folder.path().join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let spec = valid(load(folder.path(), "compose.yaml"));
    let stored = stored(&spec);
    let on_node = valid(spec::in_folder("c.yaml", stored.spec().into(), SpecFolder::Stored(&stored)));
    assert!(application(&on_node) == application(&spec));
    assert_eq!(Vec::from_iter(&application(&spec).containers["web"].executables), ["init/plain", "init/run.sh"]);
    // A script that is executable has no mark, as in the specs of earlier releases.
    assert_eq!(stored.all().keys().filter(|it| it.starts_with(".modes")).count(), 2);
}

#[test]
fn a_missing_file_is_named_and_a_missing_folder_for_data_is_not() {
    for volume in [
        "./nginx.conf:/etc/nginx/nginx.conf",
        "./init.sql:/start",
        "./settings:/app/settings.JSON",
        "./caddy/Caddyfile:/etc/caddy/Caddyfile",
        "./initdb:/docker-entrypoint-initdb.d",
        "./site:/site:ro",
        "{type: bind, source: ./data, target: /data, bind: {create_host_path: false}}",
    ] {
        assert!(errors(&format!("volumes: [{volume}]"), "").contains("does not exist, so /"), "{volume}");
    }
    for volumes in ["./data:/data", "./example.com:/www/example.com", "./certs:/certs, './certs/live:/live:ro'"] {
        assert_eq!(errors(&format!("volumes: [{volumes}]"), ""), "");
    }
    let text = format!("{WEB}    volumes: ['./site:/site:ro', './app.db:/app.db']\n");
    let folder = folder_with(&[("compose.yaml", &text), ("app.db/NOT-COPIED", "")]);
    fs::create_dir(folder.path().join("site")).unwrap();
    assert_eq!(errors_in(folder.path(), "./compose.yaml"), "");
}

#[test]
fn the_hint_for_a_missing_file_copies_its_example() {
    for (line, example, file) in [
        ("environment: {URL: $URL}", ".env.example", ".env"),
        ("environment: {URL: $URL}", "example.env", ".env"),
        ("env_file: conf/app.env", "conf/app.env.sample", "conf/app.env"),
        ("volumes: [./config:/config]", "config.dist", "config"),
        ("configs: [a]\nconfigs: {a: {file: a.yml}}", "a.example.yml", "a.yml"),
        ("secrets: [a]\nsecrets: {a: {file: key}}", "key.example", "key"),
        ("init: true\ninclude: [more.yaml]", "more.yaml.template", "more.yaml"),
    ] {
        let folder = folder_with(&[("compose.yaml", &format!("{WEB}    {line}\n")), (example, "")]);
        let findings = load(folder.path(), "./compose.yaml").findings;
        let error = findings.iter().map(|it| &it.finding).find(|it| it.severity != Severity::Warning).expect(line);
        let [example, file] = [example, file].map(|it| folder.path().join(it).display().to_string());
        assert!(error.message.starts_with(&format!("{file} does not exist")), "{error:?}");
        assert!(error.hint.as_ref().unwrap().contains(&format!("`install -m 600 {example} {file}`")), "{error:?}");
    }
    let with_defaults = format!("{WEB}    environment: {{URL: '${{URL:-a}}'}}\n");
    let expected = [".env does not exist, so all variables have their defaults"];
    let found = findings(&[("compose.yaml", &with_defaults), (".env.example", "")]);
    assert_eq!(found.iter().map(|it| it.split_once(": ").unwrap().1).collect::<Vec<_>>(), expected);
}

#[test]
fn a_stored_spec_has_the_empty_folders() {
    let text = format!("{WEB}    volumes: [./mq:/mq, ./only:/only, './none:/none:ro']\n");
    let folder = folder_with(&[("compose.yaml", &text), ("mq/config/a.conf", "")]);
    for name in ["mq/log", "only/a/b", "none"] {
        fs::create_dir_all(folder.path().join(name)).unwrap();
    }
    let spec = valid(load(folder.path(), "./compose.yaml"));
    let web = &application(&spec).containers["web"];
    assert_eq!(Vec::from_iter(&web.folders), ["mq/log", "only/a/b"]);
    assert_eq!(web.files.keys().collect::<Vec<_>>(), ["mq/config/a.conf"]);
    let stored = stored(&spec);
    let on_node = spec::in_folder("c.yaml", stored.spec().into(), SpecFolder::Stored(&stored));
    assert_eq!(on_node.findings, []);
    assert!(application(&valid(on_node)) == application(&spec));
}
