//! Whether another node has all that Podman needs to start a container.

use super::images::state::{self, ContainerImages};
use super::{Containers, firewall, old_unit, sources};
use crate::desired::Resource;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::tools::node;

impl TakeoverCheck for Containers {
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        let &Takeover { cx, name, from, to, .. } = takeover;
        old_unit::check_takeover(takeover, gaps);
        let is_lacking = |gaps: &mut Gaps, path: &str| {
            let [here, there] = [from, to].map(|it| cx.query(it, &node::has_path(path)));
            (gaps.need(&here), gaps.need(&there)) == (Some(&true), Some(&false))
        };
        for images in ContainerImages::all(cx).filter(|it| it.entry.service_name == name) {
            for image in &images.wanted {
                gaps.need(&images.on(image, to));
            }
            for source in sources::provided(cx.spec, &images.entry) {
                gaps.need(&source.state_on(cx, to));
                gaps.on_node.extend(source.fault_on(cx, to).map(|(message, hint)| format!("{message}: {hint}")));
            }
            for (container, path) in devices(images.entry.resource) {
                if is_lacking(gaps, path) {
                    gaps.on_node.push(format!("{to} lacks {path} for container {container}: provide it as on {from}"));
                }
            }
        }
        gaps.on_node.extend(state::other_image(cx, name, to).into_iter().chain(firewall::closed(cx, name, to)));
    }
}

/// The devices of an application, each with its container. Podman does not start a container that lacks one.
fn devices(resource: &Resource) -> Vec<(&str, &str)> {
    let Resource::Compose(compose) = resource else { return Vec::new() };
    let containers = compose.application.0.containers.iter();
    let options =
        containers.flat_map(|(name, it)| it.options.get("devices").into_iter().flatten().map(move |it| (name, it)));
    let paths =
        options.filter_map(|(name, it)| Some((name.as_str(), it.strip_prefix("--device=")?.split(':').next()?)));
    paths.filter(|(_, path)| path.starts_with('/')).collect()
}
