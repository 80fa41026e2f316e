//! An image that a resource needs, and its name on the nodes.

use std::collections::BTreeSet;

use crate::desired::Resource;
use crate::desired::resources::Compose;
use crate::desired::rules::services::ServiceResource;
use crate::model::{SecretRef, ServiceName, hash};

#[derive(Clone)]
pub(crate) struct WantedImage<'a> {
    /// Its name in the registry.
    pub(crate) source: &'a str,
    /// Its name on the nodes. No `podman pull` changes what that refers to.
    pub(crate) name: String,
    pub(super) login: Option<&'a SecretRef>,
}

fn tag(text: &str) -> String {
    hash(text)[..16].to_owned()
}

/// All images of the service's application have a name in this repository.
pub(crate) fn application_repository(service: &ServiceName) -> String {
    format!("localhost/bricklayer/compose/{}", tag(service.as_str()))
}

pub(crate) fn container_repository(container: &str) -> String {
    format!("localhost/bricklayer/{container}")
}

impl<'a> WantedImage<'a> {
    /// Containers with the same `source` share one image, even if its tag moves.
    pub(crate) fn of_application(service: &ServiceName, compose: &'a Compose, source: &'a str) -> Self {
        let version = tag(&format!("{source} {}", compose.refresh.as_deref().unwrap_or_default()));
        let name = match &compose.short_form {
            // A new name would pull the tag again, which may have moved.
            Some(container) => format!("{}:{}", container_repository(container.name.as_str()), tag(source)),
            None => format!("{}:{version}", application_repository(service)),
        };
        Self { source, name, login: compose.login.as_ref() }
    }

    pub(crate) fn all(entry: &ServiceResource<'a>) -> Vec<Self> {
        match entry.resource {
            Resource::Compose(compose) => {
                let sources: BTreeSet<&str> = compose.application.0.containers.values().map(|it| &*it.image).collect();
                sources.into_iter().map(|it| Self::of_application(entry.service_name, compose, it)).collect()
            }
            _ => Vec::new(),
        }
    }
}
