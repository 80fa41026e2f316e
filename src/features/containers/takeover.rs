//! Whether another node has all that Podman needs to start a container.

use std::path::Path;

use super::state::{self, ContainerImages};
use super::{Containers, mappings};
use crate::desired::Spec;
use crate::desired::resources::Container;
use crate::model::AbsPath;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::tools::node;

impl TakeoverCheck for Containers {
    fn check_takeover(&self, &Takeover { cx, name, from, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
        for images in ContainerImages::all(cx).filter(|it| it.entry.service_name == name) {
            gaps.need(&images.on(to));
            for path in local_paths(cx.spec, images.container) {
                let [here, there] = [from, to].map(|it| cx.query(it, &node::has_path(path.as_str())));
                if (gaps.need(&here), gaps.need(&there)) == (Some(&true), Some(&false)) {
                    let container = &images.container.name;
                    gaps.on_node.push(format!("{to} lacks {path} for container {container}: provide it as on {from}"));
                }
            }
        }
        gaps.on_node.extend(state::other_image(cx, name, to));
    }
}

/// The paths in `volumes` that the user provides on each node. Those in `/run` exist only while their program runs.
fn local_paths(spec: &Spec, container: &Container) -> impl Iterator<Item = AbsPath> {
    let paths = container.volumes.iter().filter_map(|it| mappings::volume(it)).map(|it| it.outside);
    paths
        .filter(|path| !container.files.keys().any(|file| path.contains(file)))
        .filter(|path| !spec.mounts.values().any(|it| it.path.contains(path)))
        .filter(|path| !["/run", "/var/run"].iter().any(|it| Path::new(path.as_str()).starts_with(it)))
}
