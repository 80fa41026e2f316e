//! Applications that use a folder of a share or of a NAS, on a simulated cluster.

use std::fs;

use serde_json::Value;

use super::Folder;
use crate::binary::stdout_on_one_line;

const STATE: &str = ".bricklayer/office/world.json";
const SAMBA: &str = "{samba: {users: {ann: {password: {file: ./password}}}, shares: {office: {path: /srv/files/office, write: [ann]}}}}";
const IP: &str = "{ip: {address: 192.168.7.81/24}}";
const APP: &str = "{compose: ./compose.yaml}";
const SCANS: &str = "services: {web: {image: example/web:1, volumes: ['/srv/files/office/My Scans:/scans']}}";
const NAS: &str = "services:
  web: {image: example/web:1, volumes: ['/mnt/nas/scans:/scans', 'archive:/archive', 'photos:/photos']}
volumes:
  archive: {driver_opts: {type: nfs, o: 'addr=192.168.7.10,rw', device: ':/archive'}}
  photos: {driver_opts: {type: cifs, o: 'username=ann,password=${PW},uid=33', device: //nas/photos}}
";

fn with_services(services: &str, compose: &str) -> Folder {
    let (folder, nodes) = (Folder::new(), bricklayer::spec::templates::simulated_nodes("office"));
    folder.write("bricklayer.yaml", &format!("{nodes}\naccounts: {{ann: {{uid: 3001}}}}\nservices:\n{services}\n"));
    for (name, text) in [("compose.yaml", compose), ("status.password", "x"), ("pdu.community", "x")] {
        folder.write(name, text);
    }
    folder
}

impl Folder {
    #[track_caller]
    fn shows(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let output = self.run(line, code);
        let both = std::process::Output { stdout: [&*output.stdout, &output.stderr].concat(), ..output };
        let text = stdout_on_one_line(&both, code);
        assert!(parts.iter().all(|it| text.contains(it)) && !text.contains("hunter"), "{line}: {text}");
        text
    }

    fn world(&self) -> Value {
        serde_json::from_slice(&fs::read(self.0.path().join(STATE)).unwrap()).unwrap()
    }

    fn file_on_node(&self, path: &str) -> String {
        self.world()["nodes"]["node01"]["files"][path]["text"].as_str().unwrap().to_owned()
    }
}

#[test]
fn an_application_follows_the_share_whose_folder_it_mounts() {
    let cases = [
        ("", "", &["app-with-files", "app-after-files"][..]),
        ("with: web,", "with: web,", &["app-with-web", "files-with-web", "app-after-files"]),
        ("with: web,", "", &["app-with-web", "files-with-web", "app-after-files"]),
        ("", "with: web,", &["app-with-files", "files-with-web", "app-after-files"]),
    ];
    for (of_app, of_files, constraints) in cases {
        let services = format!(
            "  web: {{resources: [{IP}]}}
  files: {{{of_files} storage: 1GiB, resources: [{SAMBA}]}}
  app: {{{of_app} storage: 1GiB, resources: [{APP}]}}"
        );
        let folder = with_services(&services, SCANS);
        let findings = folder.shows("validate", 0, &[]);
        assert!(!findings.contains("samba") && !findings.contains("compose.yaml"), "{findings}");
        folder.run("apply --yes", 0);
        let world = folder.world().to_string();
        assert!(constraints.iter().all(|it| world.contains(it)), "{services}");
        folder.run("plan", 0);
    }
}

#[test]
fn a_share_that_follows_its_application_is_refused() {
    let services = format!(
        "  files: {{with: app, storage: 1GiB, resources: [{SAMBA}]}}\n  app: {{storage: 1GiB, resources: [{IP}, {APP}]}}"
    );
    with_services(&services, SCANS).shows("validate", 1, &["run this container in a new service with `with: files`"]);
}

#[test]
fn a_backup_without_snapshots_stops_the_application_and_not_the_share() {
    let with_order = |resources: [&str; 3]| {
        let services = format!(
            "  files: {{storage: {{size: 1GiB, filesystem: xfs}}, resources: [{}]}}
backups: {{nightly: {{service: files, repository: {{directory: /mnt/nas}}, password: {{file: ./password}}}}}}",
            resources.join(", ")
        );
        with_services(&services, SCANS)
    };
    let folder = with_order([SAMBA, IP, APP]);
    folder.run("apply --yes", 0);
    assert!(folder.world().to_string().contains("\\nstop=files-compose\\n"));
    with_order([APP, SAMBA, IP]).shows("validate", 0, &["list `samba` and `ip` before the other programs"]);
}

#[test]
fn an_application_writes_to_a_nas_and_status_names_one_that_hangs() {
    let folder = with_services(&format!("  app: {{storage: 1GiB, resources: [{IP}, {APP}]}}"), NAS);
    folder.shows("validate", 1, &["PW is not set"]);
    folder.write(".env", "PW=hunter,2");
    folder.shows("validate", 1, &["PW has a comma"]);
    folder.write(".env", "PW=hunter,,2");
    folder.write("compose.yaml", &NAS.replace("addr=192.168.7.10,", ""));
    folder.shows("validate", 1, &["names no folder on a server"]);
    folder.write("compose.yaml", &NAS.replace("/mnt/nas/scans", "/opt"));
    folder.shows("apply --yes", 3, &["/opt is on a disk of node01", "./host/opt:/scans"]);

    folder.write("compose.yaml", NAS);
    let note = "192.168.7.10:/archive:/archive (on a NAS, and in no backup or snapshot)";
    folder.shows("plan -v", 2, &[note, "cifs-utils", "nfs-common"]);
    folder.shows("-vv apply --yes", 0, &[]);
    let settings = folder.file_on_node("/etc/bricklayer/compose/app");
    for part in [r#""options":"username=ann,uid=33""#, r#""password":"hunter,2""#, r#"{"device":"/mnt/nas/scans"}"#] {
        assert!(settings.contains(part), "{settings}");
    }

    let mut world = folder.world();
    let files = &mut world["nodes"]["node02"]["files"];
    files["/run/nas-state"] = files["/etc/bricklayer/compose/app"].clone();
    files["/run/nas-state"]["text"] = "silent\n".into();
    folder.write(STATE, &world.to_string());
    folder.shows("status", 2, &["the NAS at /mnt/nas/scans does not answer on node02"]);
}
