//! Runs a share, an export, `MariaDB` and a container in one service, with notifications, and recovers their spec. A
//! Compose application joins them. `soak/office` follows the guide of each.

use std::fs;

use super::recovery::fenced_nodes;
use crate::lab::harness::Release;
use crate::lab::harness::inbox::Inbox;
use crate::lab::soak::office::guide::Guide;

const OTHERS: &str = "      - nfs: {exports: {office: {path: /srv/files/office, read: [192.168.7.0/24]}}}
      - mariadb:
          dataDir: /srv/files/mysql
          users: {app: {password: {file: ./bob.password}, from: [192.168.7.0/24]}}
          databases: {app: {owner: app}}
      - ip: {address: 192.168.7.81/24}
      - container:
          name: site
          image: docker.io/library/busybox:1.37
          command: [httpd, -f, -h, /data]
          environment: {PLACE: Büro}
          files: {/etc/site.conf: {secret: {file: ./ann.password}, group: team}}
          ports: ['80:80']
          volumes: ['/srv/files/office:/data', '/mnt:/mnt:ro']";
const APPLICATION: &str = "  app:
    with: files
    storage: 512MiB
    resources: [{ip: {address: 192.168.7.83/24}}, {compose: ./compose.yaml}]
";
const COMPOSE: &str = "services:
  sign: {image: busybox, command: [sh, -c, 'echo $WORD >>/words/word; sync'], volumes: [words:/words]}
  back:
    image: busybox
    command: httpd -f -h /words
    volumes: [words:/words]
    depends_on: {sign: {condition: service_completed_successfully}}
  front:
    image: busybox
    command: sh -c 'busybox wget -P /data back/word && httpd -f -h /data'
    ports: ['80:80']
    depends_on: [back]
volumes: {words: }
";
const SQL: &str = "MYSQL_PWD=$(cat bob.password) mariadb --no-defaults --ssl -h 192.168.7.81 -u app app -Ne";
const SMB: &str = "PASSWD_FILE=ann.password smbclient -U ann //192.168.7.81/office -c";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn all_types_start_on_bare_nodes_and_keep_their_data_through_a_pulled_plug() {
    let guide = Guide::on_bare_nodes(Release::Bookworm, "files.yaml");
    let lab = &guide.lab;
    lab.run_for_all("registry").exits(0);
    guide.run("init --template samba").exits(0);
    guide.adapt();
    guide.add_bob();
    // `first_cluster` has them. The nodes store the spec without them, too.
    guide.edit("controls: {password: {file: ./status.password}}\n", "");
    guide.edit("      - ip: {address: 192.168.7.81/24}", OTHERS);
    let mut inbox = Inbox::open(lab);
    guide.edit("\nservices:", &format!("\n{}services:", inbox.section));
    guide.run("apply").exits(0);
    guide.run("status").exits(0);
    let recovered = lab.path("new/recovered.yaml");
    lab.import_live("192.168.8.11", &recovered).exits(0);
    lab.bricklayer(&["plan", &recovered]).exits(0).prints("no changes");
    lab.shell("cmp ann.password new/ann.password").exits(0);
    fs::write(lab.path("compose.yaml"), COMPOSE).unwrap();
    fs::write(lab.path(".env"), "WORD=Yours\n").unwrap();
    guide.edit("\nservices:\n", &format!("\nservices:\n{APPLICATION}"));
    guide.run("apply").exits(0);
    lab.run(&["registry", "off"]).exits(0);

    let [active, standby] = guide.active_and_standby("files");
    lab.sh(standby, "systemctl start smbd && systemctl enable nfs-ganesha && rmdir /mnt");
    guide.run("status -o json").exits(2).prints("takes port 445").prints("takes port 2049").prints("lacks /mnt");
    lab.sh(standby, "systemctl disable --now smbd nfs-ganesha && mkdir /mnt");
    lab.shell(&format!(
        "{SQL} 'CREATE TABLE kept AS SELECT 42'; echo Dear >draft; {SMB} 'put draft; rename draft letter'"
    ))
    .exits(0);
    lab.sh(standby, "printf '%s\\n' for-bob-only own-secret own-secret | smbpasswd -s -r 192.168.7.81 -U bob");
    guide.run("snapshot take app").exits(0);
    lab.run(&["unplug", active]).exits(0);
    lab.wait_for_service_on(standby, "files");
    let read = format!(
        "{SQL} 'SELECT * FROM kept'; {SMB} 'get letter -'; curl -fs --retry 9 --retry-all-errors 192.168.7.81/letter"
    );
    assert_eq!(lab.shell(&read).exits(0).stdout, "42\nDear\nDear\n");
    let words = lab.shell("curl -fs --retry 40 --retry-delay 1 --retry-all-errors 192.168.7.83/word");
    assert_eq!(words.exits(0).stdout, "Yours\n");
    guide.run("snapshot list app").exits(0).prints("manual");
    lab.shell("PASSWD=own-secret smbclient -U bob //192.168.7.81/office -c ls").exits(0);
    lab.import_live(standby, &lab.path("alone/files.yaml")).exits(0);
    lab.shell("cmp ann.password alone/ann.password && cmp .env alone/.env").exits(0);
    lab.sh(standby, "/usr/local/lib/bricklayer/check-nfs");
    inbox.expect(&[&format!("{active} was fenced"), "runs on one replica", "`bricklayer status files.yaml`"]);

    // With both nodes off, Pacemaker forgets the fencing.
    lab.run(&["cut", standby]).exits(0);
    lab.run(&["boot", standby]).exits(0);
    lab.wait_until_booted(standby);
    lab.wait_until(standby, "crm_mon -1");
    assert_eq!(fenced_nodes(&guide.run("status -o json")), [active]);
}
