//! Pulls the image of a container on one node by its name, and on the others by the digest that this node got.

use super::state::ContainerImages;
use super::{commands, mappings};
use crate::desired::{conditions, subjects};
use crate::model::{Cause, Difference, NodeName, Observed, Place, Sentence, Step, UnknownReason, Verb};
use crate::plan::planner::Assessment;

pub(super) fn assess(images: &ContainerImages<'_>, found: &mut Assessment) {
    for node in images.nodes() {
        let pulled = conditions::ready_for_files(&images.entry.id(), node);
        let summary = Sentence::new(format!("pull {}", images.container.image)).on(node);
        let step = match images.on(node) {
            Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => continue,
            Observed::Unknown(why) => {
                Step::blocked(&pulled.subject, Verb::Install, summary, Cause::Unknown, why.to_string(), "")
            }
            Observed::Known(_) if images.is_missing_on(node) => {
                let command = commands::pull(images.container, images.common().as_ref());
                let step = Step::run(&pulled.subject, Verb::Install, summary, Place::On(node.clone()), command);
                ordered(images, node, step.because(Difference::new("image", "pulled")), found)
            }
            Observed::Known(image) => {
                let mut volumes = image.iter().flat_map(|it| &it.volumes);
                let Some(path) = volumes.find(|path| !mappings::covers(images.container, path)) else {
                    found.met(pulled);
                    continue;
                };
                let summary = Sentence::new(format!("check container {}", images.container.name)).on(node);
                let because = format!("the image keeps data in {path}, which each stop would delete");
                let hint = format!(
                    "add `PATH:{path}` to `volumes`; if that data can be lost, add `--tmpfs={path}` to `options`"
                );
                Step::blocked(&pulled.subject, Verb::Check, summary, Cause::Refused, because, hint)
            }
        };
        found.add_step(Step { service: Some(images.entry.service_name.clone()), ..step.provides(pulled) });
    }
}

fn ordered(images: &ContainerImages<'_>, node: &NodeName, step: Step, found: &Assessment) -> Step {
    let installation = subjects::node(node).step_id(Verb::Install);
    let packages = found.steps.iter().filter(|it| it.id == installation).flat_map(|it| it.provides.clone());
    // These can be the certificate of the registry, or a mirror.
    let settings = images.container.files.keys().filter(|path| path.as_str().starts_with("/etc/containers/"));
    let settings = settings.map(|path| conditions::file_written(path.as_str(), node));
    let leader = images.nodes().into_iter().next().filter(|first| *first != node && images.common().is_none());
    let digest = leader.map(|first| conditions::ready_for_files(&images.entry.id(), first));
    packages.chain(settings).chain(digest).fold(step, Step::requires).provisional_if(leader.is_some())
}
