//! A running cluster changes to an authority with a longer chain than the default depth of `GlusterFS` allows.

use super::clients::{READ, issue, on_admin_host};
use crate::lab::functional::backups::{BackedUp, NODES};
use crate::lab::harness::Lab;
use crate::lab::timing::failover::VIP;
use crate::lab::timing::lockstep::with_image::WITH_IMAGE;

const MAKE_AUTHORITY: &str = "umask 077
above=
for name in root company department cluster; do
  openssl req -x509 -newkey rsa:2048 -nodes -keyout $name.key -subj /CN=$name -days 1500 -out $name.crt $above
  above=\"-CA $name.crt -CAkey $name.key\"
done
cat root.crt company.crt department.crt cluster.crt cluster.key >authority.pem";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_chain_of_four_needs_no_restart_and_survives_a_failover() {
    let lab = Lab::up(&NODES);
    lab.shell(MAKE_AUTHORITY).exits(0);
    let apply = |tls: &str| {
        let clients = ("    replica: 2", "    clients: [app01]\n    replica: 2");
        let spec =
            lab.spec_from("lockstep.yaml", &[("\nnodes:", &format!("\ntls: {tls}\nnodes:")), clients, WITH_IMAGE]);
        lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &spec]).exits(0);
        (spec, NODES.map(|node| lab.sh(node, "pgrep -x 'glusterd|glusterfsd'")))
    };
    let ((_, before), (spec, after)) = (apply("true"), apply("{authority: {file: ./authority.pem}}"));
    assert_eq!(after, before);
    on_admin_host(&lab, &issue(&lab, &spec, "app01", "client"), READ).exits(0);
    for trusted in ["root.crt", "client/glusterfs.ca"] {
        lab.shell(&format!("psql -X 'host={VIP} user=postgres sslmode=verify-full sslrootcert={trusted}' -c ''"))
            .exits(0);
    }
    let cluster = BackedUp { lab, spec, repository: String::new() };
    cluster.cold_start_and_failover();
    cluster.settle();
    cluster.run("plan").exits(0);
}
