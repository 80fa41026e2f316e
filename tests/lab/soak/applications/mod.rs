//! Runs the office in `tests/lab/office`: three applications and a share behind one address, with a certificate from each
//! source.

mod faults;

use std::fs;

use super::compose::PDU;
use super::office::guide::{Guide, NODES, RECOVERY, await_that};
use crate::lab::harness::{FinishedCommand, Release};

const ADDRESS: &str = "192.168.7.80";
/// Each name with the file of its authority.
const SHOP: [&str; 2] = ["shop.example.com", "acme.pem"];
const SCANS: [&str; 2] = ["scans.office.internal", "cluster.pem"];
const CHAT: [&str; 2] = ["chat.example.org", "own.crt"];
const FILES: &str = "umask 077; echo private >community; echo Long-enough-1 >password; echo DB_PASSWORD=secret >shop/.env
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=own -addext 'subjectAltName=DNS:*.example.org' -keyout own.key -out own.crt
    cat own.key own.crt >own.pem";
const WEBSOCKET: &str = r"import socket, ssl
plain = socket.create_connection(('192.168.7.80', 443), 10)
s = ssl.create_default_context(cafile='own.crt').wrap_socket(plain, server_hostname='chat.example.org')
s.send(b'GET / HTTP/1.1\r\nHost: chat.example.org\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n')
assert s.recv(999).startswith(b'HTTP/1.1 101')
for frame in b'\x81\x02hi', b'\x81\x02ho':
    s.send(frame); assert s.recv(9) == frame";

struct Office {
    guide: Guide,
}

impl Office {
    fn new(release: Release) -> Self {
        let guide = Guide::on_bare_nodes(release, "office.yaml");
        let (lab, fixtures) = (&guide.lab, concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab"));
        lab.run(&["registry", "--shop", NODES[0], NODES[1]]).exits(0);
        let acme = lab.run(&["names", "on", NODES[0], NODES[1]]).exits(0).stdout.trim().to_owned();
        fs::write(lab.path("acme.pem"), &lab.run(&["names", "root"]).exits(0).stdout).unwrap();
        lab.shell(&format!("cp -r {fixtures}/shop {fixtures}/office/* . && {FILES}")).exits(0);
        guide.edit("LOGIN", &lab.ssh_login("known_hosts"));
        guide.edit("ACME", &acme);
        guide.edit("accounts:", &format!("{PDU}accounts:"));
        Self { guide }
    }

    fn add_records(&self, sites: &[[&str; 2]]) {
        for [name, _] in sites {
            self.guide.lab.run(&["names", "add", ADDRESS, name]).exits(0);
        }
    }

    fn fetch_authority(&self) {
        let lab = &self.guide.lab;
        fs::write(lab.path("cluster.pem"), lab.sh(NODES[0], "cat /etc/bricklayer/tls/ca.pem")).unwrap();
    }

    /// It trusts only the authority that the name should have.
    fn curl(&self, [name, authority]: [&str; 2], path: &str) -> FinishedCommand {
        let options = format!("-fsS -m 60 --connect-timeout 5 --cacert {authority} --resolve {name}:443:{ADDRESS}");
        self.guide.lab.shell(&format!("curl {options} https://{name}/{path}"))
    }

    fn smb(&self, commands: &str) -> FinishedCommand {
        self.guide.lab.shell(&format!("PASSWD_FILE=password smbclient //{ADDRESS}/office -U ann -c '{commands}'"))
    }

    fn await_names(&self) {
        for (site, path) in [(SHOP, "motto.txt"), (SCANS, "cgi-bin/show"), (CHAT, "")] {
            await_that(&format!("{} answers", site[0]), RECOVERY, || self.curl(site, path).code == 0);
        }
    }

    /// Saves a new file to the share, which the container must read.
    fn scan(&self, name: &str) {
        fs::write(self.guide.lab.path(name), name).unwrap();
        await_that("the share takes a file", RECOVERY, || self.smb(&format!("put {name} Scans/{name}")).code == 0);
        assert_eq!(self.curl(SCANS, &format!("scans/{name}")).exits(0).stdout, name);
    }

    fn certificates_issued(&self) -> u32 {
        self.guide.lab.run(&["names", "issued"]).exits(0).stdout.trim().parse().unwrap()
    }

    fn active(&self) -> &'static str {
        self.guide.active_and_standby("web")[0]
    }

    fn assert_the_proxy_passes_all(&self) {
        let lab = &self.guide.lab;
        let redirect = format!("curl -si -H 'Host: shop.example.com' '{ADDRESS}/a?b=c'");
        lab.shell(&redirect).prints("308").prints("Location: https://shop.example.com/a?b=c");
        lab.shell(&format!("curl -si {ADDRESS}")).prints("404");
        let forged = self.curl(CHAT, " -H 'X-Forwarded-For: 10.0.0.1'");
        forged
            .prints("Host: chat.example.org")
            .prints("X-Forwarded-For: 192.168.7.1 ")
            .prints("X-Forwarded-Proto: https");
        fs::write(lab.path("websocket.py"), WEBSOCKET).unwrap();
        lab.shell("python3 websocket.py").exits(0);
        let checksum = lab.shell("head -c 300M /dev/urandom | tee large | md5sum").stdout;
        assert_eq!(self.curl(CHAT, " -T large").exits(0).stdout, checksum.trim());
        fs::remove_file(lab.path("large")).unwrap();
    }

    fn assert_only_other_ports_are_open(&self) {
        let (lab, node) = (&self.guide.lab, format!("192.168.7.1{}", &self.active()[5..]));
        lab.shell(&format!("curl -fsS {ADDRESS}:2222/cgi-bin/show")).exits(0);
        for closed in [format!("{ADDRESS}:8000"), format!("{node}:8000"), format!("{node}:80")] {
            lab.shell(&format!("curl -s -m 5 {closed}")).exits(7);
        }
    }

    /// Removes an application while the others keep their containers.
    fn remove_chat(&self) {
        let lab = &self.guide.lab;
        let others = || lab.sh(self.active(), "podman ps --format '{{.Names}} {{.ID}}' | grep -v chat | sort");
        let before = others();
        self.guide.edit("  chat:\n", "  chat:\n    state: absent\n");
        self.guide.edit("          certificates: {\"*.example.org\": {file: ./own.pem}}\n", "");
        self.guide.run("apply --allow disruptive,destructive").exits(0);
        assert_eq!(others(), before);
        self.curl(CHAT, "").exits(35);
        self.curl(SHOP, "motto.txt").exits(0);
        for node in NODES {
            let traces = "find /etc /srv /glvol00 /var/lib/glusterd /var/lib/bricklayer -xdev -name .containers -prune -o \\
                \\( -name '*chat*' -o -name '*example.org*' \\) ! -name '*chatscript*' -print; grep -r chat /etc/bricklayer/proxy
                podman ps --all | grep chat; cibadmin -Q | grep 'id=\"chat'; true";
            assert_eq!(lab.sh(node, traces), "", "on {node}");
        }
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn three_applications_and_a_share_have_one_address() {
    let office = Office::new(Release::Bookworm);
    let (guide, lab) = (&office.guide, &office.guide.lab);
    assert!(fs::read_to_string(lab.path(guide.spec)).unwrap().lines().count() <= 60);
    office.add_records(&[SHOP, CHAT]);
    guide.run("apply").exits(0);
    guide.run("status").exits(2).prints("scans.office.internal. IN A 192.168.7.80");
    office.add_records(&[SCANS]);
    guide.run("status").exits(0);
    office.fetch_authority();
    office.assert_the_proxy_passes_all();
    office.assert_only_other_ports_are_open();

    let scans = std::cell::Cell::new(0);
    guide.cause_failures("web", || {
        office.await_names();
        office.scan(&format!("scan-{}", scans.replace(scans.get() + 1)));
    });
    assert_eq!(office.certificates_issued(), 1);
    office.remove_chat();
    guide.run("status").exits(0);
}
