//! Breaks the certificates and the programs behind the proxy, also beside a power cut.

use std::fs;
use std::thread::scope;

use super::{ADDRESS, CHAT, Office, RECOVERY, SCANS, SHOP, await_that};
use crate::lab::harness::Release;
use crate::lab::soak::office::guide::NODES;

/// A program that listens on all addresses has all three names.
const SERVICES: &str = r#"  files:
    storage: 1GiB
    https: {shop.example.com: 8080, scans.office.internal: 8080, chat.example.org: 8080}
    resources:
      - systemd:
          unit: pages
          files:
            /etc/systemd/system/pages.service: {content: "[Service]\nExecStart=python3 -m http.server -d /srv/files 8080\n"}
"#;
/// Fails if port 8080 of a node accepts a connection within five seconds.
const KNOCK: &str = "python3 -c \"import socket, time
end = time.time() + 5
while time.time() < end:
    for node in '192.168.7.11', '192.168.7.12':
        with socket.socket() as s: s.settimeout(0.05); assert s.connect_ex((node, 8080)), node
    time.sleep(0.02)\"";
const STORED: &str = "/srv/web/proxy/certificates/*/shop.example.com/shop.example.com";

impl Office {
    fn serial(&self, [name, _]: [&str; 2]) -> String {
        let command = format!(
            "openssl s_client -connect {ADDRESS}:443 -servername {name} </dev/null | openssl x509 -noout -serial"
        );
        self.guide.lab.shell(&command).exits(0).stdout.clone()
    }

    fn await_pages(&self) {
        self.await_pages_of(&[SHOP, SCANS, CHAT]);
    }

    /// Cuts the power of the active node, and waits until it is back as the standby.
    fn fail_over(&self) {
        let (lab, [active, standby]) = (&self.guide.lab, self.guide.active_and_standby("web"));
        lab.run(&["cut", active]).exits(0);
        lab.wait_for_service_on(standby, "files");
        self.await_pages();
        lab.wait_until(standby, &format!("crm_mon -1 | grep -q 'Online:.*{active}'"));
        self.guide.run("apply").exits(0);
    }

    fn assert_a_missing_record_is_named_and_the_order_is_repeated(&self) {
        let (guide, lab) = (&self.guide, &self.guide.lab);
        guide
            .run("apply")
            .exits(3)
            .prints("shop.example.com has no certificate")
            .prints("systemctl reload bricklayer-proxy");
        self.fetch_authority();
        self.await_pages_of(&[SCANS, CHAT]);
        lab.run(&["names", "add", "192.168.7.1", SCANS[0]]).exits(0);
        let status = guide.run("status");
        status.exits(2).prints("shop.example.com has no DNS record").prints("has 192.168.7.1, which is not the proxy");
        self.add_records(&[SHOP, SCANS, CHAT]);
        lab.sh(self.active(), "systemctl reload bricklayer-proxy");
        guide.run("apply").exits(0);
    }

    fn await_pages_of(&self, sites: &[[&str; 2]]) {
        for site in sites {
            await_that(&format!("{} answers", site[0]), RECOVERY, || self.curl(*site, "").code == 0);
        }
    }

    fn assert_the_plain_port_is_closed_during(&self, work: impl FnOnce() + Send) {
        scope(|threads| {
            let work = threads.spawn(work);
            while !work.is_finished() {
                self.guide.lab.shell(KNOCK).exits(0);
            }
        });
    }

    fn assert_the_plain_port_stays_closed(&self) {
        let (lab, node) = (&self.guide.lab, self.active());
        let is_closed = |address: &str| lab.shell(&format!("curl -s -m 5 {address}:8080")).code == 7;
        assert!(is_closed(ADDRESS) && is_closed(&format!("192.168.7.1{}", &node[5..])));
        lab.sh(node, "nft flush ruleset");
        await_that("the port is closed again", RECOVERY, || is_closed(ADDRESS));
    }

    fn assert_renewals_reach_the_clients(&self) {
        let (guide, lab) = (&self.guide, &self.guide.lab);
        let before = [SCANS, CHAT].map(|it| self.serial(it));
        lab.sh(self.active(), "/usr/local/lib/bricklayer/certificates renew 9999 1095");
        let own = |name: &str| {
            let request = format!("req -x509 -newkey rsa:2048 -nodes -subj /CN=own -addext subjectAltName=DNS:{name}");
            lab.shell(&format!("openssl {request} -keyout own.key -out own.crt; cat own.key own.crt >own.pem"))
                .exits(0);
        };
        own("other.example.org");
        guide.run("apply").exits(3).prints("is not valid for chat.example.org");
        own(CHAT[0]);
        guide.run("apply").exits(0);
        self.await_pages();
        assert!([SCANS, CHAT].iter().zip(before).all(|(site, old)| self.serial(*site) != old));
        lab.sh(
            self.active(),
            "! openssl verify -purpose sslclient -trusted /etc/bricklayer/tls/ca.pem /etc/bricklayer/tls/proxy.pem",
        );
    }

    fn assert_apply_replaces_a_damaged_certificate(&self) {
        let damage = "truncate -s 100 /etc/bricklayer/tls/proxy.pem; systemctl reload bricklayer-proxy";
        self.guide.lab.sh(self.active(), damage);
        await_that("it is reported", RECOVERY, || {
            self.guide.run("status -v").unwrapped_stdout().contains("apply` issues a new one")
        });
        self.guide.run("apply").exits(0);
        self.await_pages();
    }

    /// The stored certificate gets a successor that has almost expired.
    fn assert_acme_renews(&self) {
        let (lab, before) = (&self.guide.lab, self.certificates_issued());
        let expiring = format!(
            "key=$(echo {STORED}.key); mkdir /run/old; cd /run/old; : >index
            printf '[c]\\ndatabase=index\\nnew_certs_dir=.\\nrand_serial=yes\\ndefault_md=sha256\\npolicy=p\\ncopy_extensions=copy\\n[p]\\ncommonName=supplied\\n' >config
            openssl req -new -key $key -subj /CN=shop.example.com -addext subjectAltName=DNS:shop.example.com -out request
            openssl ca -config config -name c -batch -notext -selfsign -keyfile $key -startdate 20200101000000Z -days 2 -in request >${{key%key}}crt
            systemctl reload bricklayer-proxy"
        );
        lab.sh(self.active(), &expiring);
        await_that("it is renewed", RECOVERY, || self.certificates_issued() == before + 1);
        self.await_pages();
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn certificates_are_renewed_and_outlast_faults() {
    let office = Office::new(Release::Trixie);
    let (guide, lab) = (&office.guide, &office.guide.lab);
    let spec = fs::read_to_string(lab.path(guide.spec)).unwrap();
    fs::write(lab.path(guide.spec), format!("{}{SERVICES}", spec.split_once("  files:\n").unwrap().0)).unwrap();
    office.assert_a_missing_record_is_named_and_the_order_is_repeated();
    office.assert_the_plain_port_is_closed_during(|| office.fail_over());
    assert_eq!(office.certificates_issued(), 1, "a certificate outlasts a power cut right after `apply`");
    office.assert_the_plain_port_stays_closed();
    office.assert_renewals_reach_the_clients();
    office.assert_apply_replaces_a_damaged_certificate();
    office.assert_acme_renews();

    // A power cut while Caddy writes leaves such files.
    lab.sh(
        office.active(),
        &format!("truncate -s 0 {STORED}.crt /srv/web/proxy/acme/*/users/*/*.json; sync -f /srv/web"),
    );
    office.fail_over();
    assert_eq!(office.certificates_issued(), 3);

    let active = office.active();
    // Caddy has the same exit status after this signal as after a panic.
    office.assert_the_plain_port_is_closed_during(|| {
        lab.sh(active, "systemctl kill --signal=QUIT bricklayer-proxy");
        office.await_pages();
    });

    // The program cannot start on this node any more, so the proxy follows it.
    let broken = "mkdir /run/systemd/system/pages.service.d -p; cd /run/systemd/system/pages.service.d
        printf '[Service]\\nExecStartPre=false\\n' >broken.conf; systemctl daemon-reload; systemctl kill pages";
    lab.sh(active, broken);
    let standby = NODES.into_iter().find(|it| *it != active).unwrap();
    lab.wait_for_service_on(standby, "files");
    office.await_pages();
    lab.wait_for_service_on(standby, "web");
}
