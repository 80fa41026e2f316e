//! Pulls an image on one node by its name, and on the others by the digest that this node got. If the registry
//! does not have that, they get a copy.

use std::path::Path;

use super::commands::{self, PulledImage};
use super::state::ContainerImages;
use super::wanted::WantedImage;
use crate::desired::{conditions, subjects};
use crate::model::{
    Cause, Command, Condition, Difference, NodeName, Observed, Place, Sentence, Step, UnknownReason, Verb,
};
use crate::plan::planner::Assessment;
use crate::tools::node::has_path;

pub(crate) fn assess(images: &ContainerImages<'_>, found: &mut Assessment) {
    for node in images.nodes() {
        let (ready, mut usable) = (conditions::ready_for_files(&images.entry.id(), node), 0);
        for image in &images.wanted {
            let own = pulled(images, image, node);
            let summary = Sentence::new(format!("pull {}", image.source)).on(node);
            let step = match images.on(image, node) {
                Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => continue,
                Observed::Unknown(why) => {
                    Step::blocked(&own.subject, Verb::Install, summary, Cause::Unknown, why.to_string(), "")
                }
                Observed::Known(_) if images.is_missing_on(image, node) => {
                    let (summary, command) = copy(images, image, node).unwrap_or_else(|| {
                        (summary, commands::pull((image, node), images.common(image).as_ref(), &images.wanted))
                    });
                    let step = Step::run(&own.subject, Verb::Install, summary, Place::On(node.clone()), command);
                    ordered(images, (image, node), step.because(Difference::new("image", "pulled")), found)
                }
                Observed::Known(there) => {
                    let Some(refusal) = Option::as_ref(&there).and_then(|it| lost_data(images, it, node)) else {
                        found.met(own);
                        usable += 1;
                        continue;
                    };
                    refusal
                }
            };
            found.add_step(Step {
                service: Some(images.entry.service_name.clone()),
                ..step.provides(own).provides(ready.clone())
            });
        }
        if usable == images.wanted.len() {
            found.met(ready);
        }
    }
}

/// `None` unless a pull on `node` has failed.
fn copy(images: &ContainerImages<'_>, image: &WantedImage<'_>, node: &NodeName) -> Option<(Sentence, Command)> {
    let (holder, like) = images.holder(image)?;
    images.cx.query(node, &has_path(&commands::copy_file(&like, node))).known().filter(|it| **it)?;
    let summary = Sentence::new(format!("copy {} from {holder}", image.source)).on(node);
    Some((summary, commands::copy((image, node), (holder, &like), &images.wanted)))
}

/// The condition that `node` has this one image.
fn pulled(images: &ContainerImages<'_>, image: &WantedImage<'_>, node: &NodeName) -> Condition {
    let tag = image.name.rsplit(':').next().unwrap_or_default();
    conditions::ready_for_files(&format!("{}.{tag}", images.entry.id()), node)
}

/// A Compose application puts such a volume on its storage. A `container` need not have any storage.
fn lost_data(images: &ContainerImages<'_>, image: &PulledImage, node: &NodeName) -> Option<Step> {
    let container = images.entry.resource.short_form()?;
    let bound = container.volumes.iter().filter_map(|it| it.split(':').nth(1));
    let in_memory = container.options.iter().filter_map(|it| it.strip_prefix("--tmpfs=")?.split(':').next());
    let covered: Vec<&str> = bound.chain(in_memory).collect();
    let path = image.volumes.iter().find(|path| !covered.iter().any(|it| Path::new(path).starts_with(it)))?;
    let summary = Sentence::new(format!("check container {}", container.name)).on(node);
    let because = format!("the image keeps data in {path}, which each stop would delete");
    let hint = format!("add `PATH:{path}` to `volumes`; if that data can be lost, add `--tmpfs={path}` to `options`");
    let subject = conditions::ready_for_files(&images.entry.id(), node).subject;
    Some(Step::blocked(&subject, Verb::Check, summary, Cause::Refused, because, hint))
}

fn ordered(
    images: &ContainerImages<'_>,
    (image, node): (&WantedImage<'_>, &NodeName),
    step: Step,
    found: &Assessment,
) -> Step {
    let installation = subjects::node(node).step_id(Verb::Install);
    let packages = found.steps.iter().filter(|it| it.id == installation).flat_map(|it| it.provides.clone());
    // These can be the certificate of the registry, or a mirror.
    let files = images.entry.resource.settings().files().keys();
    let settings = files.filter(|path| path.as_str().starts_with("/etc/containers/"));
    let settings = settings.map(|path| conditions::file_written(path.as_str(), node));
    let leader = images.nodes().into_iter().next().filter(|first| *first != node && images.common(image).is_none());
    let digest = leader.map(|first| pulled(images, image, first));
    packages.chain(settings).chain(digest).fold(step, Step::requires).provisional_if(leader.is_some())
}
