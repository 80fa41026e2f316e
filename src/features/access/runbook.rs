//! The commands for the `clients` of volumes in the runbook.

use super::options::{ADDRESSES, NAMES};
use crate::desired::Spec;
use crate::desired::sections::clients::VolumeClient;
use crate::model::Chapter;
use crate::report::runbook::{ANY, step};

pub(super) fn chapter(spec: &Spec) -> Option<Chapter> {
    let option = if spec.has_tls() { NAMES } else { ADDRESSES };
    let mut steps = Vec::new();
    for (name, volume) in spec.present_volumes() {
        let Some(clients) = volume.clients.as_ref().filter(|all| !all.iter().any(VolumeClient::is_anyone)) else {
            continue;
        };
        let all: Vec<&str> = ["the nodes"].into_iter().chain(clients.iter().map(VolumeClient::as_str)).collect();
        let says = format!(
            "Volume {name} admits only: {}. Show its list, and set it again with one more client.",
            all.join(", ")
        );
        let commands = [
            format!("gluster volume get {name} {option}"),
            format!("gluster volume set {name} {option} 'LIST,CLIENT'"),
        ];
        steps.push(step(says, ANY, commands));
    }
    (!steps.is_empty()).then(|| Chapter { title: "Admit a client".to_owned(), steps })
}
