//! The Python package on the nodes. `node/README.md` describes it.
//!
//! Each version has a folder of its own, which never changes. A program names the folder of its version, so it never
//! mixes two, and replacing that one file upgrades it.

use super::succeeded;
use crate::model::{Command, Output, Program, Query, Script, Stdin, script};

const INSTALL: Script = script!("install-runtime", "runtimes.sh", "install-runtime.sh");
const QUERY: Script = script!("query-runtime", "runtimes.sh", "query-runtime.sh");

/// The parent of the folders of all versions.
pub const FOLDER: &str = "/usr/local/lib/bricklayer/python";

/// The folder of this version, as a literal.
macro_rules! version_folder {
    () => {
        concat!("/usr/local/lib/bricklayer/python/", env!("RUNTIME_VERSION"))
    };
}
pub(crate) use version_folder;

/// The text of the file that starts a program of the package.
macro_rules! launcher {
    ($program:literal) => {
        concat!(
            "#!/usr/bin/python3 -ISu\n# bricklayer: starts a program of its Python package.\nimport sys\n\n",
            "sys.dont_write_bytecode = True\nsys.path.insert(0, \"",
            $crate::tools::node::runtime::version_folder!(),
            "\")\n__import__(\"bricklayer_node\").start(\"",
            $program,
            "\", *sys.argv[1:])\n"
        )
    };
}
pub(crate) use launcher;

/// Whether an installed program needs this version.
#[must_use]
pub fn is_used_by(program: &str) -> bool {
    program.contains(version_folder!())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RuntimeState {
    /// It is missing, or has a damaged file.
    Unusable,
    /// It works, but its programs start slowly.
    Uncompiled,
    Complete,
}

/// What the node has of this version.
#[must_use]
pub fn state() -> Query<RuntimeState> {
    let read = |output: &Output| {
        succeeded(output, "coreutils")?;
        Ok(match output.stdout.trim() {
            "complete" => RuntimeState::Complete,
            "uncompiled" => RuntimeState::Uncompiled,
            _ => RuntimeState::Unusable,
        })
    };
    Query { command: Command::reads(Program::Script(QUERY), [version_folder!()]), read }
}

#[must_use]
pub fn install() -> Command {
    Command { stdin: Stdin::Package, ..Command::changes(Program::Script(INSTALL), [version_folder!()]) }
}
