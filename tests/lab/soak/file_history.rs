//! Gets overwritten and deleted files of a Samba share back, from snapshots and from backups.

use serde_json::Value;

use crate::lab::harness::Release;
use crate::lab::soak::office::guide::{Guide, NODES};

/// Only `files` has snapshots.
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
  plain: {replica: 2, bricks: [node01:/glvol00/plain, node02:/glvol00/plain]}
mounts:
  files: {volume: files, path: /srv/files, image: {size: 1GiB}}
  plain: {volume: plain, path: /srv/plain, image: {size: 1GiB, filesystem: xfs}}
accounts:
  ann: {uid: 3001}
  bob: {uid: 3002}
services:
  files:
    resources:
      - mount: files
      - mount: plain
      - samba:
          users: {ann: {password: {file: ./password}}, bob: {password: {file: ./password}}}
          shares: {office: {path: /srv/files/office, write: [ann, bob]}}
      - ip: {address: 192.168.7.81/24}
";
const BACKUP: &str =
    "repository: {directory: /var/backups}, allowLocalRepository: true, password: {file: ./password}, verify: never";
/// Everything about the folder that a client can notice.
const STATE: &str = "cd /srv/files/office && find P -printf '%p %u %g %m %l\\n' | sort && \
                     getfattr -Rhd -m - -e hex P | sort && cat P/*.txt";
const BUDGET: &str = r"'\\files\office\P\Büdget $1.txt'";

struct Office {
    guide: Guide,
    node: &'static str,
}

impl Office {
    fn deploy() -> Self {
        let guide = Guide::on_prepared_nodes(Release::Bookworm, "office.yaml");
        let lab = &guide.lab;
        std::fs::write(lab.path(guide.spec), SPEC.replace("LOGIN", &lab.ssh_login("known_hosts"))).unwrap();
        lab.shell("umask 077; echo private >community; echo Long-Secret-1 >password").exits(0);
        guide.run("apply").exits(0);
        let [node, _] = guide.active_and_standby("files");
        Self { guide, node }
    }

    fn sh(&self, command: &str) -> String {
        self.guide.lab.sh(self.node, command)
    }

    fn smb(&self, commands: &str) {
        let client = "PASSWD_FILE=password timeout 30 smbclient -U ann //192.168.7.81/office";
        self.guide.lab.shell(&format!("{client} -c '{commands}'")).exits(0);
    }

    fn save(&self, text: &str) {
        self.guide.lab.shell(&format!("echo {text} >draft")).exits(0);
        self.smb(r#"put draft "P/Büdget $1.txt""#);
    }

    fn versions(&self, path: &str) -> Vec<Value> {
        let output = self.guide.run(&format!("file history {path} -o json"));
        serde_json::from_str::<Value>(&output.exits(0).stdout).unwrap()["versions"].as_array().unwrap().clone()
    }

    fn sizes(&self, path: &str) -> Vec<u64> {
        self.versions(path).iter().map(|it| it["size"].as_u64().unwrap()).collect()
    }

    fn with_snapshots_only(&self) {
        let guide = &self.guide;
        self.smb("mkdir P");
        self.save("a");
        let acls = "PASSWD_FILE=password smbcacls -U ann //192.168.7.81/office 'P/Büdget $1.txt'";
        guide.lab.shell(&format!("{acls} --add ACL:bob:ALLOWED/0/READ")).exits(0);
        self.sh("cd /srv/files/office/P && ln -s /etc link && head -c 100M /dev/urandom >large");
        let before = self.sh(STATE);
        guide.run("snapshot take files").exits(0);
        self.sh("rm -r /srv/files/office/P");
        guide.run("file history office/p").exits(0).prints("is deleted now").prints("in 3 files");
        let used = || self.sh("sync -f /srv/files; df -m --output=used /srv/files | tail -1").trim().parse::<u64>();
        let at_start = used().unwrap();
        guide.run("file restore smb://files/office/P").exits(0).prints("is back, from snapshot");
        assert_eq!(self.sh(STATE), before);
        assert!(used().unwrap() < at_start + 20, "the copy takes room");

        self.save("bb");
        guide.run("snapshot take files").exits(0);
        assert_eq!(self.sizes(BUDGET), [2, 3]);
        guide.run(&format!("file restore {BUDGET}")).exits(0).prints("(snapshot");
        assert_eq!(self.sh("cd /srv/files/office/P && cat *snapshot*.txt && rm *snapshot*.txt"), "a\n");
        guide.run("file restore office/P/link/passwd").exits(1).prints("does not exist");
        guide.run("file restore /srv/files").exits(1).prints("snapshot rollback files --to 20");
        guide.run("file history /srv/plain/a").exits(1).prints("no snapshots and no backup");
    }

    fn with_backups(&self) {
        let guide = &self.guide;
        let both = ["files", "plain"].map(|it| format!("  nightly-{it}: {{volume: {it}, {BACKUP}}}\n")).concat();
        guide.edit("accounts:", &format!("backups:\n{both}accounts:"));
        guide.run("apply").exits(0);
        self.sh("cd /srv/plain && echo a >changed && touch deleted");
        guide.run("backup run nightly").exits(0);
        for path in [BUDGET, "office/P"] {
            let current = self.versions(path).pop().unwrap();
            let is_backup = |it: &Value| it["backup"] == "nightly-files";
            assert!(
                current["current"] == true && current["copies"].as_array().unwrap().iter().any(is_backup),
                "{current}"
            );
        }
        assert_eq!(self.sizes(BUDGET), [2, 3]);

        self.sh("cd /srv/plain && echo bb >changed && rm deleted && touch new other");
        guide.run("backup run nightly-plain").exits(0);
        guide.run("backup list nightly-plain").exits(0).prints("3 B").prints("2 new, 1 changed, 1 deleted");
        assert_eq!(self.sizes("/srv/plain/changed"), [2, 3]);
        guide.run("file restore /srv/plain/changed").exits(0).prints("changed (backup");
        guide.run("backup restore --only /srv/plain/deleted").exits(0).prints("is back");
        assert_eq!(self.sh("cat /srv/plain/changed*backup*"), "a\n");
    }

    fn with_faults(&self) {
        let guide = &self.guide;
        for node in NODES {
            guide.lab.sh(node, "find /var/backups -name config -exec truncate -s 9 {} +");
        }
        guide.run(&format!("file history {BUDGET}")).exits(0).prints("was not searched").prints("at least 2 versions");
        guide.run("file history /srv/plain/gone").exits(1).prints("are unknown");

        // Only a file without checksums cannot be a reflink, and so needs room.
        self.sh("cd /srv/files/office && touch raw && chattr +C raw && head -c 520M /dev/zero >>raw");
        guide.run("snapshot take files").exits(0);
        guide.run("file restore office/raw --to latest").exits(1).prints("/srv/files is full");
        self.sh("! ls -d /srv/files/.bricklayer-restore* && ! ls /srv/files/office/raw?*");
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_earlier_version_comes_back() {
    let office = Office::deploy();
    office.with_snapshots_only();
    office.with_backups();
    office.with_faults();
}
