//! Checks that the nodes have certificates before TLS is turned on. glusterd does not, and the bricks then fail to start.

use std::collections::{BTreeMap, BTreeSet};

use super::obstacle::obstacle;
use crate::desired::Volume;
use crate::model::{NodeName, Observed, Step, VolumeName};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::tools::gluster_options::is_on;
use crate::tools::gluster_options::special::TLS;
use crate::tools::node;

/// The files that TLS needs: the option for the path of each, and its default name.
const FILES: [(&str, &str); 3] =
    [("ssl.own-cert", "glusterfs.pem"), ("ssl.private-key", "glusterfs.key"), ("ssl.ca-list", "glusterfs.ca")];

pub(super) fn obstacles(cx: &PlanContext<'_>) -> Vec<Step> {
    let mut missing: BTreeMap<&NodeName, BTreeSet<String>> = BTreeMap::new();
    for (name, volume) in cx.spec.present_volumes() {
        let Some(options) = options_with_new_tls(cx, name, volume) else { continue };
        let mounts = || cx.spec.mounts.values().filter(|mount| mount.volume == *name);
        let uses_it = |node: &&NodeName| volume.has_brick_on(node) || mounts().any(|mount| mount.is_on(node));
        for node in cx.spec.nodes.keys().filter(uses_it) {
            missing.entry(node).or_default().extend(missing_files(cx, node, &options));
        }
    }
    let step = |(node, files): (&NodeName, BTreeSet<String>)| {
        let because = format!("the spec turns on TLS, but {node} lacks {}", Vec::from_iter(files).join(", "));
        let hint = "remove `client.ssl` and `server.ssl`, so that bricklayer creates the certificates; or install your \
                    own on each node";
        obstacle(node, "certificates", because, hint.to_owned())
    };
    missing.into_iter().filter(|(_, files)| !files.is_empty()).map(step).collect()
}

/// The options that a volume will have, if they turn on TLS.
fn options_with_new_tls(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> Option<BTreeMap<String, String>> {
    if !TLS.iter().any(|option| is_on(&volume.options, option)) {
        return None;
    }
    let mut options = match &GlusterState::observed(cx).volumes {
        Observed::Known(volumes) => volumes.get(name.as_str()).map(|there| there.options.clone()).unwrap_or_default(),
        Observed::Pending(_) => BTreeMap::new(),
        Observed::Unknown(_) => return None,
    };
    let is_new = TLS.iter().any(|option| is_on(&volume.options, option) && !is_on(&options, option));
    options.extend(volume.options.clone());
    is_new.then_some(options)
}

fn missing_files(cx: &PlanContext<'_>, node: &NodeName, options: &BTreeMap<String, String>) -> Vec<String> {
    // The folder is chosen when GlusterFS is built. It is known only for the tested distributions.
    let folders: &[&str] = match cx.node_facts(node).known().map(|facts| facts.os.as_str()) {
        None => return Vec::new(),
        Some("debian 12") => &["/usr/lib/ssl"],
        Some("debian 13") => &["/etc/ssl"],
        Some(_) => &["/etc/ssl", "/usr/lib/ssl"],
    };
    let missing = |(option, file): (&str, &str)| {
        let defaults = || folders.iter().map(|folder| format!("{folder}/{file}")).collect();
        let paths: Vec<String> = options.get(option).map_or_else(defaults, |path| vec![path.clone()]);
        let is_missing = |path: &String| cx.query(node, &node::has_file(path)).known() == Some(&false);
        paths.iter().all(is_missing).then(|| paths.join(" or "))
    };
    FILES.into_iter().filter_map(missing).collect()
}
