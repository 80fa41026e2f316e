//! A Compose application on a simulated cluster.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use super::Folder;
use crate::binary::stdout_on_one_line;

const SERVICE: &str = "
services:
  app:
    storage: 1GiB
    resources:
      - ip: {address: 192.168.7.83/24}
      - compose: ./compose.yaml
backups:
  nightly: {services: all, repository: {directory: /mnt/nas}, password: {file: ./password}}
";
const COMPOSE: &str = "services:
  web:
    image: example/web:1
    ports: ['80:80']
    command: serve --token ${PASSWORD}
    volumes: [./site.conf:/etc/site.conf:ro]
  db:
    image: postgres:17
    environment: [PASSWORD]
";

#[test]
fn each_edit_shows_in_the_plan_without_its_values_and_an_earlier_version_comes_back() {
    let folder = Folder::new();
    let run = |line: &str, code| {
        let output = folder.run(line, code);
        let text = stdout_on_one_line(&output, code) + &String::from_utf8_lossy(&output.stderr);
        assert!(!text.contains("hunter"), "{line}: {text}");
        text
    };
    let assert_shows = |text: String, parts: &[&str]| assert!(parts.iter().all(|it| text.contains(it)), "{text}");
    folder.write("bricklayer.yaml", &(bricklayer::spec::templates::simulated_nodes("office") + SERVICE));
    for (name, text) in
        [("compose.yaml", COMPOSE), (".env", "PASSWORD=hunter2"), ("site.conf", "1"), ("status.password", "x")]
    {
        folder.write(name, text);
    }
    folder.write("pdu.community", "x");
    let plan = run("plan -v", 2);
    assert!(!plan.contains("stops service app"), "{plan}");
    assert_shows(plan, &["pull docker.io/library/postgres:17"]);
    assert_shows(
        run("plan", 2),
        &["web.image: docker.io/example/web:1", "web.ports: 80:80", "./site.conf:/etc/site.conf:ro"],
    );
    run("-vv apply --yes", 0);
    assert_shows(run("status", 0), &["healthy"]);

    assert_shows(run("service restart app -c web", 0), &["container web has started again"]);
    assert!(folder.error("service restart app -c wep").contains("`web`"));
    run("service disable app", 0);
    assert_shows(run("service restart app -c web", 3), &["runs on no node"]);
    run("service enable app", 0);

    let (state, program) = (".bricklayer/office/world.json", "/usr/local/lib/bricklayer/containers");
    let mut world: serde_json::Value = serde_json::from_slice(&fs::read(folder.0.path().join(state)).unwrap()).unwrap();
    world["nodes"]["node02"]["files"].as_object_mut().unwrap().remove(program).unwrap();
    folder.write(state, &world.to_string());
    assert_shows(run("status", 2), &[&format!("its start would fail on node02: {program}")]);
    run("apply --yes", 0);
    assert_shows(run("status", 0), &["healthy"]);

    folder.write(".env", "PASSWORD=hunter3");
    assert_shows(run("plan", 2), &["db: environment PASSWORD", "web: command"]);
    assert_shows(run("plan -o json", 2), &["concealed"]);
    assert_shows(run("apply --yes", 3), &["--allow disruptive"]);
    assert_shows(run("plan", 2), &["write /etc/bricklayer/compose/app"]);
    run("apply --yes --allow disruptive", 0);

    folder.write("site.conf", "2");
    folder.write("compose.override.yaml", "services: {cache: {image: redis}}");
    let plan = run("plan", 2);
    assert!(!plan.contains("db:"), "{plan}");
    assert_shows(plan, &["cache: new", "web: files site.conf", "pull docker.io/library/redis:latest"]);
    run("apply --yes --allow disruptive", 0);

    let script = folder.0.path().join("site.conf");
    fs::set_permissions(&script, fs::Permissions::from_mode(0o700)).unwrap();
    assert_shows(run("plan", 2), &["web: file modes"]);
    run("apply --yes --allow disruptive", 0);
    let mode = || fs::metadata(&script).unwrap().permissions().mode() & 0o777;
    run("spec restore --to 3", 0);
    assert_eq!(mode(), 0o600);
    run("spec restore --to 4", 0);
    assert_eq!(mode(), 0o700);

    run("spec restore --to 1", 0);
    let read = |name: &str| fs::read_to_string(folder.0.path().join(name)).ok();
    assert_eq!(
        [".env", "site.conf", "compose.override.yaml"].map(read),
        [Some("PASSWORD=hunter3".into()), Some("1".into()), None]
    );
    assert_shows(run("plan", 2), &["cache: removed"]);
    assert!(folder.error("service exec app -- id").contains("`--container` among db, web"));
    assert!(folder.error("service logs app -c wep").contains("`web`"));
}

#[test]
fn init_finds_each_compose_file_once_and_its_empty_folders_come_back_with_the_spec() {
    let folder = Folder::new();
    let path = |name: &str| folder.0.path().join(name);
    fs::remove_file(path("bricklayer.yaml")).unwrap();
    assert!(folder.error("init --template compose").contains("`--compose FILE`"));
    assert!(!path("bricklayer.yaml").exists());
    let text = "services: {web: {image: web, ports: ['80:80'], volumes: [./conf:/conf]}}";
    for name in ["wiki/docker-compose.yml", "My #1/compose.yaml"] {
        fs::create_dir_all(path(name).with_file_name("conf/log")).unwrap();
        folder.write(name, text);
    }
    assert!(folder.error("init --template compose").contains("--compose ./wiki/docker-compose.yml"));
    assert!(folder.error("init --template compose wiki/docker-compose.yml").contains("write `--compose wiki/"));
    folder.run("init --compose wiki", 0);
    assert!(folder.error("init --compose wiki/docker-compose.yml").contains("already has"));
    folder.run("init --template compose", 0);
    let spec = fs::read_to_string(path("bricklayer.yaml")).unwrap();
    let parts = ["\n  wiki:\n", "compose: ./wiki/docker-compose.yml", "compose: \"./My #1/compose.yaml\"", "7.84/24"];
    assert!(parts.iter().all(|it| spec.contains(it)) && !spec.contains("postgresql"), "{spec}");
    folder.run("apply --yes", 0);

    fs::rename(path("wiki/conf/log"), path("wiki/conf/new")).unwrap();
    assert!(stdout_on_one_line(&folder.run("plan", 2), 2).contains("web: empty folders"));
    folder.run("apply --yes --allow disruptive", 0);
    folder.run("spec restore --to 1", 0);
    assert!(path("wiki/conf/log").is_dir() && !path("wiki/conf/new").exists());
    folder.run("apply --yes --allow disruptive", 0);
    folder.run("plan", 0);
}
