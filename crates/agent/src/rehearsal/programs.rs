//! Runs resource agents, and loads other programs without running them.

use std::env;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, OFlags, access};

use super::LIMIT;
use super::storage::is_data;
use crate::error::{Outcome, Result, fail};
use crate::system::commands::{Run, command};
use crate::system::files;

/// systemd searches these folders.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// Linux follows no longer chain of interpreters.
const MOST_INTERPRETERS: usize = 4;

/// This action needs the agent's interpreter and libraries. Any other one could disturb a real start.
pub fn run_agent(path: &Path) -> Result<()> {
    load(path, &[])?;
    command!(path, "meta-data").env("OCF_ROOT", "/usr/lib/ocf").run_within(LIMIT).map(drop)
}

/// Fails unless the program, its interpreter and its libraries are there.
pub fn load(program: &Path, storage: &[PathBuf]) -> Result<()> {
    let mut path = find(program)?;
    for _ in 0..=MOST_INTERPRETERS {
        if is_data(&path, storage) {
            break;
        }
        access(&path, Access::EXEC_OK).at(&path)?;
        let start = files::read_at(&files::open(&path, OFlags::RDONLY)?, 0, 256).at(&path)?;
        let text = String::from_utf8_lossy(&start);
        let line = text.strip_prefix("#!").and_then(|it| it.lines().next()).unwrap_or_default();
        match line.split_whitespace().find(|it| !it.ends_with("/env") && !it.starts_with('-') && !it.contains('=')) {
            Some(interpreter) => path = find(Path::new(interpreter))?,
            None if start.is_empty() => fail!("{} is empty", path.display()),
            None => return require_libraries(&path),
        }
    }
    Ok(())
}

fn find(program: &Path) -> Result<PathBuf> {
    if program.is_absolute() {
        return Ok(program.to_owned());
    }
    let Some(path) = env::split_paths(PATH).map(|it| it.join(program)).find(|it| it.exists()) else {
        fail!("{} is not installed", program.display());
    };
    Ok(path)
}

/// A program that no package has installed may find its libraries through its environment.
fn require_libraries(path: &Path) -> Result<()> {
    if ["/usr/bin", "/usr/sbin", "/usr/lib", "/bin", "/sbin"].iter().any(|it| path.starts_with(it)) {
        let libraries = command!("ldd", path).finish(Some(LIMIT))?.stdout;
        if let Some(name) = libraries.lines().find_map(|it| it.trim().strip_suffix(" => not found")) {
            fail!("{} lacks the library {name}", path.display());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_loads_only_with_its_interpreter_unless_that_is_part_of_the_data() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("program");
        for (text, mode, expected) in [
            ("#!/bin/sh -e\nexit 1", 0o755, None),
            ("#!/usr/bin/env -S sh -e\n", 0o755, None),
            ("#!/srv/app/venv/bin/python\n", 0o755, None),
            ("#!/bin/sh\n", 0o644, Some("program: Permission denied")),
            ("#!/usr/bin/python0\n", 0o755, Some("/usr/bin/python0: No such file or directory")),
            ("#!/usr/bin/env python0\n", 0o755, Some("python0 is not installed")),
            ("", 0o755, Some("program is empty")),
        ] {
            files::replace(&path, text, mode).unwrap();
            let error = load(&path, &["/srv/app".into()]).err().map(|it| it.to_string());
            assert!(
                error.as_ref().zip(expected).map_or(error.as_deref() == expected, |it| it.0.ends_with(it.1)),
                "{error:?}"
            );
        }
    }
}
