//! What the planner needs to know about the copy of a spec on this computer, and about the programs for the nodes.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::cli::on_node;
use crate::desired::{Spec, TransportSpec};
use crate::model::{
    AGENT_VERSION, BUILD, CONTROLS_FOLDER, NamedAgent, NodeBinary, Processor, SpecCopy, VersionName, hash,
};
use crate::report;
use crate::view::{TextStyle, runbook};

pub(super) fn of(spec: &Spec, file: &Path, state_folder: &Path) -> SpecCopy {
    let is_on_node = on_node::has_spec(file);
    let settings = spec.controls_settings();
    let binary = match settings.and_then(|it| it.binary.as_ref()).filter(|_| !is_on_node) {
        _ if spec.transport == TransportSpec::Simulated => NodeBinary::Simulated,
        Some(path) => named_binary(&file.with_file_name("").join(path))
            .unwrap_or_else(|error| NodeBinary::Unavailable(format!("{} cannot be used: {error}", path.display()))),
        None => own_binary(),
    };
    let agent = |name: &PathBuf| {
        let path = file.with_file_name("").join(name);
        let processor =
            if is_on_node { Err(io::Error::other("the nodes do not store it")) } else { named_agent(&path) };
        NamedAgent { path, processor: processor.map_err(|error| format!("{} cannot be used: {error}", name.display())) }
    };
    let recorded = || fs::read_to_string(base_file(state_folder, file)).ok()?.trim().parse().ok();
    SpecCopy {
        base: if is_on_node { on_node::base(file) } else { recorded() },
        is_written: true,
        is_on_node_watch: false,
        binary,
        agents: spec.agents.iter().map(agent).collect(),
        runbook: settings.map(|_| runbook::runbook(&report::runbook(spec), TextStyle::plain()).into()),
    }
}

/// Notes that the spec `file` equals `version`. If that fails, a later edit needs `--allow overwrite`.
pub(crate) fn record_base(state_folder: &Path, file: &Path, version: &VersionName) {
    if !on_node::has_spec(file) {
        _ = fs::write(base_file(state_folder, file), format!("{version}\n"));
    }
}

/// A folder can have an old copy beside the spec, so each file has its own record.
fn base_file(state_folder: &Path, file: &Path) -> PathBuf {
    state_folder.join(format!("version-of-{}", file.file_name().unwrap_or_default().display()))
}

fn own_binary() -> NodeBinary {
    // This path also works after an upgrade has replaced the file.
    let path = PathBuf::from("/proc/self/exe");
    match (machine(&path), fs::metadata(&path)) {
        // The size tells a static build from another one of the same sources.
        (Ok(machine), Ok(file)) => NodeBinary::File { path, id: format!("{BUILD}-{}", file.len()), machine },
        _ => NodeBinary::Unavailable("this one is not a build for Linux".to_owned()),
    }
}

/// The spec can come from a node, which must not get other files of the operator in this way.
fn named_binary(path: &Path) -> io::Result<NodeBinary> {
    let (machine, bytes) = (machine(path)?, fs::read(path)?);
    if !contains(&bytes, CONTROLS_FOLDER) {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "it is not a bricklayer that can run on a node"));
    }
    Ok(NodeBinary::File { path: path.to_owned(), id: hash(&bytes)[..16].to_owned(), machine })
}

/// Like [`named_binary`], it accepts no other file.
fn named_agent(path: &Path) -> io::Result<Processor> {
    let (processor, bytes) = (Processor(machine(path)?), fs::read(path)?);
    if contains(&bytes, CONTROLS_FOLDER) {
        return Err(io::Error::other("it is bricklayer itself, not its agent"));
    }
    if !contains(&bytes, AGENT_VERSION) {
        return Err(io::Error::other("it is not the agent of this build of bricklayer"));
    }
    Ok(processor)
}

fn contains(program: &[u8], text: &str) -> bool {
    program.windows(text.len()).any(|it| it == text.as_bytes())
}

/// The processor of a program, from its ELF header.
pub(super) fn machine(path: &Path) -> io::Result<Option<&'static str>> {
    let mut header = Vec::new();
    if fs::metadata(path)?.is_file() {
        File::open(path)?.take(20).read_to_end(&mut header)?;
    }
    let processor = Processor::of(&header).map(|it| it.0);
    processor.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "it is not a program for Linux"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::EMBEDDED_AGENT;

    #[test]
    fn only_a_build_of_bricklayer_can_be_named_as_the_binary() {
        assert!(named_binary(&std::env::current_exe().unwrap()).is_ok());
        assert!(named_binary(Path::new("/bin/sh")).is_err());
    }

    #[test]
    fn only_this_version_of_the_agent_can_be_named() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, EMBEDDED_AGENT).unwrap();
        assert_eq!(named_agent(file.path()).ok(), Processor::of(EMBEDDED_AGENT));
        let error = |path: &Path| named_agent(path).unwrap_err().to_string();
        assert!(error(Path::new("/bin/sh")).contains("not the agent of this build"));
        assert!(error(&std::env::current_exe().unwrap()).contains("bricklayer itself"));
        fs::write(&file, format!("a text with {AGENT_VERSION}")).unwrap();
        assert!(error(file.path()).contains("not a program"));
    }
}
