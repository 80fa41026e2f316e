//! Makes a spec from the configuration of an existing cluster.
//!
//! Everything here is a pure function of the configuration. The command line reads the files, and writes the result.

pub(crate) mod cluster_conf;
pub(crate) mod draft;
pub(crate) mod element_log;
mod excerpt;
mod existing;
mod installed;
pub mod live;
pub(crate) mod names;
pub mod new_servers;
pub(crate) mod password_files;
#[cfg(test)]
mod property_tests;
pub(crate) mod source;

pub use draft::Draft;
pub use password_files::SecretFiles;
pub use source::ImportError;

use crate::model::Source;
use crate::tools::xml::Element;
use existing::Observations;
use source::{SourceFile, SourceKind};

/// Imports the configuration in `files`. Passwords are added to `secrets`.
///
/// # Errors
/// If a file is not a configuration that can be imported.
pub fn from_files(files: &[Source], secrets: SecretFiles) -> Result<Draft, ImportError> {
    from_sources(files, Observations::default(), secrets)
}

/// Imports the configuration in `files`, with what else was observed on the nodes.
fn from_sources(files: &[Source], observed: Observations, secrets: SecretFiles) -> Result<Draft, ImportError> {
    let parsed = files.iter().map(|file| SourceFile::parse(&file.name, &file.text)).collect::<Result<Vec<_>, _>>()?;
    parsed.iter().try_for_each(check_size)?;
    match &parsed[..] {
        [file] if file.kind == SourceKind::ClusterConf => cluster_conf::import(file, secrets),
        files => {
            let of = |kind| files.iter().filter(move |file| file.kind == kind);
            let (cib, volumes) = (of(SourceKind::Cib).next(), of(SourceKind::VolumeInfo).next());
            if cib.iter().chain(&volumes).count() < files.len() {
                return Err(too_many(files));
            }
            existing::import(cib, volumes, observed, secrets)
        }
    }
}

/// The most resources that an import accepts. More would exceed the size limit of a spec anyway.
const MAX_RESOURCES: usize = 20_000;

/// Rejects a file with too many resources in services at once. It would take seconds to convert them first.
fn check_size(file: &SourceFile<'_>) -> Result<(), ImportError> {
    let is_in_service = |node: &roxmltree::Node<'_, '_>| {
        node.parent().is_some_and(|parent| ["service", "group"].contains(&parent.tag_name().name()))
    };
    let mut resources = file.document.descendants().filter(roxmltree::Node::is_element).filter(is_in_service);
    let message = format!("services with more than {MAX_RESOURCES} resources are too large for one cluster");
    resources.nth(MAX_RESOURCES).map_or(Ok(()), |resource| Err(file.error(resource, &message, "")))
}

/// The `config_version` and the root element of a `cluster.conf`.
///
/// # Errors
/// If the file is not a `cluster.conf` with a version.
pub fn versioned_cluster_conf(file: &Source) -> Result<(u64, Element), ImportError> {
    let parsed = SourceFile::parse(&file.name, &file.text)?;
    let root = parsed.document.root_element();
    let version = root.attribute("config_version").and_then(|version| version.trim().parse::<u32>().ok());
    let version = version.filter(|_| parsed.kind == SourceKind::ClusterConf);
    version.map(|version| (version.into(), Element::of(root))).ok_or_else(|| {
        parsed.error(
            root,
            "this is not a `cluster.conf` with a `config_version`",
            "use the file that the nodes have now",
        )
    })
}

fn too_many(files: &[SourceFile<'_>]) -> ImportError {
    ImportError {
        file: files.last().map(|file| file.name.to_owned()).unwrap_or_default(),
        at: None,
        message: "a spec describes one cluster, and another file already does".to_owned(),
        hint: "import one `cluster.conf`, or one CIB, one list of volumes, or both of these".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn repeated(count: u32, element: impl Fn(u32) -> String) -> String {
        (0..count).map(element).collect()
    }

    fn cluster_conf(nodes: &str, rest: &str) -> String {
        format!("<cluster name=\"c\"><clusternodes>{nodes}</clusternodes>{rest}</cluster>")
    }

    fn services(count: u32) -> String {
        let service = |n| {
            format!(
                "<service name=\"s{n}\"><ip address=\"10.0.{}.{}\"/><script file=\"x{n}\"/></service>",
                n / 250,
                n % 250
            )
        };
        cluster_conf("<clusternode name=\"a\"/>", &format!("<rm>{}</rm>", repeated(count, service)))
    }

    #[test]
    fn a_file_with_too_many_resources_is_rejected_before_it_is_converted() {
        let files = [Source { name: "f".to_owned(), text: services(10_001) }];
        assert!(from_files(&files, SecretFiles::new("s")).unwrap_err().message.contains("more than 20000 resources"));
    }
}
