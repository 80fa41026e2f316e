//! Puts a deleted folder back into a Samba share, whose volume also has a database.

use crate::lab::harness::{FinishedCommand, Release};
use crate::lab::soak::office::guide::Guide;

const SPEC: &str = "\
apiVersion: bricklayer/v1
cluster: office
transport: {ssh: LOGIN}
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}}
  node02: {id: 2, addresses: {management: 192.168.8.12}}
fenceDevices:
  pdu:
    agent: fence_apc_snmp
    options: {ip: 10.9.0.100}
    secrets: {community: {file: ./community}}
    plugs: {node01: '1', node02: '2'}
volumes:
  files: {replica: 2, bricks: [node01:/glvol00/files, node02:/glvol00/files]}
mounts:
  files: {volume: files, path: /srv/files, image: {size: 1GiB}}
accounts:
  ann: {uid: 3001}
  bob: {uid: 3002}
services:
  files:
    resources:
      - mount: files
      - postgresql: {dataDir: /srv/files/db/pgsql}
      - samba:
          users: {ann: {password: {file: ./password}}, bob: {password: {file: ./password}}}
          shares: {office: {path: /srv/files/office, write: [ann, bob]}}
      - ip: {address: 192.168.7.81/24}
backups:
  nightly-files:
    volume: files
    repository: {directory: /var/backups}
    allowLocalRepository: true
    password: {file: ./password}
    verify: never # a scheduled test would run the restic that this test replaces
  nightly-db: {service: files, repository: {directory: /var/backups}, allowLocalRepository: true, password: {file: ./password}}
";
/// Everything about the folder that a client can notice.
const STATE: &str = "cd /srv/files/office && find Projects -printf '%p %u %g %m\\n' | sort && \
                     getfattr -Rhd -m - -e hex Projects | sort";
const SQL: &str = "cd / && runuser -u postgres -- psql -qAtc";

fn smb(guide: &Guide, commands: &str) -> FinishedCommand {
    guide.lab.shell(&format!("PASSWD_FILE=password timeout 30 smbclient -U ann //192.168.7.81/office -c '{commands}'"))
}

fn put_back(guide: &Guide, path: &str) -> FinishedCommand {
    guide.run(&format!("backup restore --only '{path}'"))
}

/// The restore hangs when it has read the files, and then is killed.
fn assert_an_interruption_leaves_nothing(guide: &Guide, node: &str) {
    let lab = &guide.lab;
    let script = "if [ $1$2 != restore--no-lock ]; then exec /usr/bin/restic \"$@\"; fi\n\
                  /usr/bin/restic \"$@\"; touch /run/read; sleep 300";
    let wrapper = lab.wrap(node, "restic", script);
    guide.run("backup restore --only Projects --timeout 20s").exits(2);
    lab.wait_until(node, "test -e /run/read");
    lab.sh(node, &format!("rm {wrapper} && systemctl stop 'bricklayer-job-*'"));
    lab.sh(node, "test ! -e /srv/files/office/Projects && ls -d /srv/files/.bricklayer-restore-path-*");
    lab.sh(node, "systemctl start bricklayer-backup-nightly-files && ! ls -d /srv/files/.bricklayer-restore*");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_deleted_folder_comes_back() {
    let guide = Guide::on_prepared_nodes(Release::Trixie, "office.yaml");
    let lab = &guide.lab;
    std::fs::write(lab.path("office.yaml"), SPEC.replace("LOGIN", &lab.ssh_login("known_hosts"))).unwrap();
    lab.shell("umask 077; echo private >community; echo Long-Secret-1 >password; echo Dear >letter").exits(0);
    guide.run("apply").exits(0);
    let [node, _] = guide.active_and_standby("files");
    smb(&guide, r#"mkdir Projects; mkdir "Projects/Müller GmbH"; put letter "Projects/Müller GmbH/a.txt""#).exits(0);
    let acls = "PASSWD_FILE=password smbcacls -U ann //192.168.7.81/office 'Projects/Müller GmbH/a.txt'";
    lab.shell(&format!("{acls} --add ACL:bob:ALLOWED/0/READ")).exits(0);
    let state = || (lab.sh(node, STATE), lab.shell(acls).exits(0).stdout.clone());
    let before = state();
    guide.run("backup run nightly").exits(0).prints("nightly-db: backup").prints("nightly-files: backup");
    smb(&guide, "deltree Projects").exits(0);
    guide.run("backup run nightly-files").exits(0);
    guide.run("backup files --only office/Projects").exits(0).prints("Müller GmbH/");
    assert!(!guide.run("backup files --only /srv/files/db").exits(0).stdout.contains("pgsql"));

    assert_an_interruption_leaves_nothing(&guide, node);
    put_back(&guide, "smb://192.168.7.81/office/projects/Mu%CC%88ller%20GmbH/").exits(0).prints("is back");
    assert_eq!(state(), before);
    put_back(&guide, r"\\files\office\Projects\Müller GmbH\a.txt").exits(0).prints(r"GmbH\a (backup 20");
    smb(&guide, r#"cd "Projects/Müller GmbH"; ls; get a.txt -"#).exits(0).prints("a (backup 20").prints("Dear");
    put_back(&guide, "office/missing").exits(1).prints("no backup contains");
    lab.sh(node, "cd /srv/files/office && rm -r Projects && mkdir /srv/outside && ln -s /srv/outside Projects");
    put_back(&guide, "Projects/Müller GmbH").exits(0).prints("`office/Projects (backup 20");
    lab.sh(node, "rmdir /srv/outside && ! grep restic /proc/mounts");

    // A restore of the files keeps the later rows, and one of the database keeps the later files.
    lab.sh(node, &format!("{SQL} 'CREATE TABLE kept AS SELECT 42' && touch /srv/files/db/later"));
    guide.run("backup restore nightly-files --to latest --allow destructive").exits(0);
    assert_eq!(lab.sh(node, &format!("{SQL} 'TABLE kept'; ls /srv/files/db /srv/files/office")), KEPT);
    smb(&guide, "put letter").exits(0);
    guide.run("backup restore nightly-db --to latest --allow destructive").exits(0);
    smb(&guide, "get letter -").exits(0).prints("Dear");
    guide.run("backup verify nightly").exits(0);
}

const KEPT: &str = "42\n/srv/files/db:\npgsql\n\n/srv/files/office:\n";
