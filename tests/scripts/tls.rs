//! Tests a user's certificate authority with the real `openssl`, and holds the simulator to the same results.

use std::process::Command;

use bricklayer::model::Script;
use bricklayer::transport::simulated::Simulated;

use super::sandbox::Sandbox;
use super::{catalog, stderr};
use crate::binary::{QUICKSTART, run, stdout_on_one_line};

const NAMES: &str = "DNS:node01,IP:192.168.7.99";
const MAKE_FILES: &str = r#"openssl ecparam -name prime256v1 -out curve
new() {
  name=$1 signer=$2
  shift 2
  openssl req -x509 -newkey ec:curve -nodes -subj /CN=$name -keyout $name.key -out $name \
    ${signer:+-CA $signer -CAkey $signer.key} "$@"
}
new root ''
new own root
new third own -newkey rsa:2048
new fourth third
new edwards root -newkey ed25519
new weak root -newkey rsa:1024
new sha1 root -sha1
new leaf '' -addext basicConstraints=CA:FALSE
new servers root -addext extendedKeyUsage=serverAuth
new below-servers servers
new clients root -addext extendedKeyUsage=clientAuth
new both root -addext extendedKeyUsage=serverAuth,clientAuth -addext 'nameConstraints=permitted;DNS:node01'
new domain root -addext 'nameConstraints=permitted;DNS:example.com'
new network root -addext 'nameConstraints=permitted;IP:10.0.0.0/255.0.0.0'
new no-signer root -addext keyUsage=digitalSignature
new last root -addext basicConstraints=CA:TRUE,pathlen:0
new below-last last
printf '[ca]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\npolicy=any\ncopy_extensions=copy\n[any]\nCN=supplied\n' >config
for year in 2001 2201; do
  : >index
  openssl req -new -key own.key -subj /CN=own -addext basicConstraints=CA:TRUE -out request
  openssl ca -config config -name ca -batch -md sha256 -cert root -keyfile root.key -in request -out own-$year \
    -startdate ${year}0101000000Z -enddate ${year}0202000000Z
done
openssl pkey -in own.key -aes128 -passout pass:secret -out locked"#;

struct Authorities(Sandbox);

impl Authorities {
    fn new() -> Self {
        let files = Self(Sandbox::with_folders(&["run", "etc/ssl"]));
        files.0.fake_root_ownership();
        files.shell(MAKE_FILES);
        files
    }

    #[track_caller]
    fn shell(&self, text: &str) -> String {
        let output = Command::new("sh").args(["-ec", text]).current_dir(self.0.path("")).output().unwrap();
        assert!(output.status.success(), "{text}: {}", stderr(&output));
        String::from_utf8(output.stdout).unwrap()
    }

    fn joined(&self, names: &str) -> String {
        names.split(' ').map(|name| self.0.read(name)).collect()
    }

    #[track_caller]
    fn script(&self, name: &str, args: &[&str], stdin: &str) -> String {
        let script = catalog::script(name);
        // The sandbox does not replace this folder.
        let output =
            self.0.run(Script { text: script.text.replace(" /usr/lib/ssl", "").leak(), ..script }, args, stdin);
        assert!(output.status.success(), "{name}: {}", stderr(&output));
        String::from_utf8(output.stdout).unwrap()
    }

    fn check(&self, text: &str) -> String {
        self.script("check-authority", &[NAMES], text)
    }

    /// Runs bricklayer on a simulated cluster whose spec has these files as its authority.
    #[track_caller]
    fn simulate(&self, names: &str, args: &[&str], code: i32) -> String {
        self.shell(&format!("umask 077; cat {names} >authority.pem"));
        let spec = std::fs::read_to_string(QUICKSTART).unwrap() + "tls: {authority: {file: ./authority.pem}}\n";
        let mut output = run(self.0.write("spec.yaml", &spec).as_ref(), self.0.path("state").as_ref(), args);
        output.stdout.append(&mut output.stderr);
        stdout_on_one_line(&output, code)
    }
}

#[test]
#[ignore = "needs openssl"]
fn an_authority_is_accepted_as_people_save_it() {
    let files = Authorities::new();
    let clean = files.joined("own.key own root");
    // Another fingerprint than in earlier releases would replace the authority of a deployed cluster.
    let digits = "for it in own root; do openssl x509 -in $it -outform DER | sha256sum | head -c 16; done";
    let expected = format!("fingerprint\t{}\n", files.shell(digits).to_uppercase());
    let reversed = files.joined("root own own.key");
    for same in [reversed, clean.replace('\n', "\r\n"), clean.replace("-\n-", "--"), format!("Our CA\n{clean}")] {
        assert_eq!(files.check(&same), expected);
    }
    let deep = ["third.key third own root", "root own third third.key"];
    assert_eq!(files.check(&files.joined(deep[0])), files.check(&files.joined(deep[1])));
    for names in [deep[1], "root.key root", "both.key both root", "last.key last root", "edwards.key edwards root"] {
        let result = files.check(&files.joined(names));
        assert!(!result.contains("problem"), "{names}: {result}");
    }
}

#[test]
#[ignore = "needs openssl"]
fn the_script_and_the_simulator_name_what_is_wrong() {
    let files = Authorities::new();
    files.simulate("root own third third.key", &["apply", "--yes"], 0);
    for (names, problem, is_simulated) in [
        ("own.key", "no certificate", true),
        ("own root", "no private key", true),
        ("locked own root", "passphrase", true),
        ("third.key own root", "does not belong", true),
        ("leaf.key leaf", "not that of an authority", true),
        ("own.key own", "lacks a valid certificate", true),
        ("third.key third root", "lacks a valid certificate", true),
        ("servers.key servers root", "not valid for a TLS client", true),
        ("below-servers.key below-servers servers root", "not valid for a TLS client", true),
        ("clients.key clients root", "not valid for a TLS server", true),
        ("no-signer.key no-signer root", "cannot sign a certificate", true),
        ("below-last.key below-last last root", "cannot sign a certificate", true),
        ("domain.key domain root", "for node01, 192.168.7.99: permitted subtree violation\n", false),
        ("network.key network root", "permitted subtree violation", false),
        ("weak.key weak root", "too weak", false),
        ("sha1.key sha1 root", "too weak", false),
        ("third.key third root own-2001", "has expired on 2001-02-02", false),
        ("own.key own-2201 root", "not yet valid", false),
    ] {
        let simulated = is_simulated.then(|| files.simulate(names, &["apply", "--yes"], 3));
        for result in simulated.into_iter().chain([files.check(&files.joined(names))]) {
            assert!(result.contains(problem), "{names}: {result}");
        }
    }
    assert_eq!(files.shell("ls run"), "");
}

#[test]
#[ignore = "needs openssl"]
fn a_limited_authority_that_an_earlier_release_has_installed_gets_only_a_warning() {
    let (files, limited) = (Authorities::new(), "servers.key servers root");
    files.simulate("own.key own root", &["apply", "--yes"], 0);
    let (cluster, text) =
        (Simulated::in_file(files.0.path("state/quickstart/world.json").into()), files.joined(limited));
    cluster.change(|world| world.run(&"node01".into(), "add-authority", &["2"], &text)).unwrap();
    files.simulate(limited, &["apply", "--yes", "--allow", "disruptive"], 0);
    let plan = files.simulate(limited, &["plan"], 0);
    assert!(plan.contains("is in use, but its certificates are not valid for a TLS client"), "{plan}");
}

#[test]
#[ignore = "needs openssl"]
fn a_chain_of_any_length_fits_the_depth_of_glusterfs() {
    let files = Authorities::new();
    let chains =
        [("1", "root own third fourth fourth.key"), ("2", "third.key third own root"), ("3", "own.key own root")];
    for (generation, names) in chains {
        files.script("add-authority", &[generation], &files.joined(names));
        files.script("make-certificate", &["glusterfs", generation, "9", "node01", NAMES], "");
        files.shell(&format!("cp etc/ssl/glusterfs.pem node-{generation}"));
        files.shell(
            "for own in node-*; do for purpose in any sslserver sslclient; do
               openssl verify -verify_depth 1 -purpose $purpose -CAfile etc/ssl/glusterfs.ca -untrusted $own $own
               openssl verify -purpose $purpose -CAfile root -untrusted $own $own
             done; done",
        );
        let (state, checked) = (files.script("query-tls", &[], ""), files.check(&files.joined(names)));
        let authority = checked.trim().replace("fingerprint", generation);
        for record in ["folder\tcurrent", &authority, &format!("certificate\tglusterfs\t{generation}")] {
            assert!(state.contains(record), "{record}: {state}");
        }
    }
    files.script("keep-authorities", &["3"], "");
    assert_eq!(files.0.read("etc/ssl/glusterfs.ca"), files.joined("own root"));
}

#[test]
#[ignore = "needs openssl"]
fn the_commands_of_the_runbook_make_a_valid_certificate() {
    let (files, names) = (Authorities::new(), "third.key third own root");
    files.script("add-authority", &["1"], &files.joined(names));
    let runbook = files.simulate(names, &["runbook"], 0);
    let commands = runbook.split_once("cd /etc/bricklayer/tls").unwrap().1.split_once(" && sync").unwrap().0;
    files.shell(&format!("cd etc/bricklayer/tls {}", commands.replace(" new=", "\nnew=")));
    assert!(files.script("query-tls", &[], "").contains("certificate\tglusterfs\t1"));
}

#[test]
#[ignore = "needs openssl"]
fn a_node_renews_an_old_certificate_with_its_names_unless_a_run_has_the_lease() {
    let files = Authorities::new();
    files.script("make-authority", &["1", "3650", "authority"], "");
    files.script("make-certificate", &["mariadb", "1", "700", "MariaDB server", "DNS:db,IP:fd00::1,IP:10.0.0.1"], "");
    files.script("make-certificate", &["glusterfs", "1", "800", "node01", NAMES], "");
    let names =
        || files.shell("openssl x509 -in etc/bricklayer/tls/mariadb.pem -noout -subject -issuer -ext subjectAltName");
    let (before, renew) = (names(), || files.script("certificates", &["renew", "730", "1095"], ""));
    files.shell("mkdir run/bricklayer; echo other 9999999999 >run/bricklayer/lease");
    assert_eq!(renew(), "");
    files.shell("echo other 0 >run/bricklayer/lease");
    assert_eq!([renew(), renew(), names()], ["renewed the certificate for mariadb\n", "", &before]);
}
