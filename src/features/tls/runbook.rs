//! The commands for certificates in the runbook.

use super::database;
use super::program::{CERTIFICATE_DAYS, FOLDER, alternative_names};
use super::report::Purpose;
use crate::desired::Spec;
use crate::model::{Chapter, NodeName};
use crate::report::runbook::step;

pub(super) fn chapter(spec: &Spec) -> Option<Chapter> {
    if !spec.has_tls() {
        return None;
    }
    let origin = spec.own_authority().map_or("bricklayer".to_owned(), ToString::to_string);
    let copy = format!(
        "The authority is from {origin}, and every node has its key. Pack the files, and bring them to the new node. \
         Install the packages there, run `tar -xPf tls.tar`, and delete both archives."
    );
    let pack = format!(
        "(umask 077; tar -cPf tls.tar {FOLDER} $(find /etc/ssl /usr/lib/ssl -name 'glusterfs.*') /var/lib/glusterd/secure-access)"
    );
    let mut steps = vec![step(copy, "a working node", [pack])];
    for node in spec.nodes.keys() {
        let mut commands = vec![format!("cd {FOLDER} && ca=$(ls -v authority-*.pem | head -n 1)")];
        commands.push(sign(Purpose::Gluster, node, &alternative_names([node.as_str()])));
        for purpose in database::purposes(spec) {
            let names = database::names(spec, purpose, node);
            commands
                .extend(names.map(|names| sign(purpose, node, &alternative_names(names.iter().map(String::as_str)))));
        }
        let says =
            "Replace the certificates if the node is new, or if they have expired. A running database needs a reload.";
        steps.push(step(says, node.as_str(), commands));
    }
    Some(Chapter { title: "Set up TLS on a new node, or renew its certificates".to_owned(), steps })
}

/// Overwriting the file keeps its owner and permissions.
fn sign(purpose: Purpose, node: &NodeName, names: &str) -> String {
    let (subject, file) = (purpose.subject(node), purpose.word());
    format!(
        "new=$(openssl req -x509 -newkey rsa:3072 -nodes -keyout - -CA $ca -days {CERTIFICATE_DAYS} -subj '/CN={subject}' \
         -addext basicConstraints=CA:FALSE -addext subjectAltName={names} && sed -n '/BEGIN CERT/,/END CERT/p' $ca) && \
         (umask 077; echo \"$new\" >{file}.pem) && sync {file}.pem"
    )
}
