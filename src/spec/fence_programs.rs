//! Reads the fence agents that a spec names in `program`. The nodes store them with the spec.

use std::path::{Component, Path};

use super::SpecFolder;
use super::yaml_tree::YamlNode;
use crate::desired::Spec;
use crate::model::{Findings, Located, SpecPath};

pub(super) fn read_all(spec: &mut Spec, root: &YamlNode, folder: SpecFolder<'_>) -> Vec<Located> {
    let mut findings = Findings::default();
    for (name, device) in &mut spec.fence_devices {
        let Some(file) = device.program_file() else { continue };
        match read(&file, folder) {
            Ok(text) => device.program_text = Some(text),
            Err((problem, hint)) => {
                let message = format!("`{}` {problem}", file.to_string_lossy().escape_debug());
                let path = SpecPath::of(["fenceDevices"]).at(name).at("program");
                findings.error(path, "fence-program", message, hint);
            }
        }
    }
    findings.0.into_iter().map(|finding| Located { at: root.locate(&finding.path), finding }).collect()
}

/// The error has the end of a sentence about the file, and a hint.
fn read(file: &Path, folder: SpecFolder<'_>) -> Result<String, (String, &'static str)> {
    const PLACE: &str = "put the agent beside the spec, and write `program: ./NAME`";
    // A stored spec comes from a node, which must not choose other files of this machine.
    let is_plain = |name: &str| {
        !name.starts_with(['.', '-']) && name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
    };
    if !file.components().all(|it| matches!(it, Component::Normal(name) if name.to_str().is_some_and(is_plain))) {
        return Err(("is not a plain name in the folder of the spec, or below it".to_owned(), PLACE));
    }
    let bytes = folder.file(file).map_err(|problem| (problem, PLACE))?;
    let text = str::from_utf8(&bytes).ok().filter(|it| it.starts_with("#!") && !it.contains('\0'));
    let hint = "begin it with a line such as `#!/usr/bin/python3`; install a compiled agent on each node yourself";
    let text = text.ok_or_else(|| ("is not a script".to_owned(), hint))?;
    if text.lines().next().is_some_and(|line| text[line.len()..].starts_with('\r')) {
        return Err(("has the line endings of Windows, so no node can run it".to_owned(), "save it with LF"));
    }
    Ok(text.to_owned())
}
