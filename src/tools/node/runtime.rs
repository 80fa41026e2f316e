//! The code that bricklayer keeps on the nodes: the agent, and the Python package that `node/README.md` describes.
//!
//! Each version has a folder of its own, which never changes. A program names the folder of its version, so it never
//! mixes two, and replacing that one file upgrades it.

use super::succeeded;
use crate::model::{Command, Output, Program, Query, ReadError, Script, Stdin, script};

const INSTALL: Script = script!("install-runtime", "runtimes.sh", "install-runtime.sh");
const QUERY: Script = script!("query-runtime", "runtimes.sh", "query-runtime.sh");
const INSTALL_AGENT: Script = script!("install-node-agent", "runtimes.sh", "install-node-agent.sh");
const QUERY_AGENT: Script = script!("query-node-agent", "runtimes.sh", "query-node-agent.sh");

/// The processor that a simulated node reports. It runs no program, so it needs no build of the agent.
pub const SIMULATED_MACHINE: &str = "simulated";

/// The folder of this version of the Python package, as a literal.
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

/// The folder of this version of the agent, as a literal.
macro_rules! agent_folder {
    () => {
        concat!("/usr/local/lib/bricklayer/agent/", env!("AGENT_VERSION"))
    };
}
pub(crate) use agent_folder;

/// The text of the file that starts a program of the agent.
macro_rules! agent_launcher {
    ($program:literal) => {
        concat!(
            "#!/bin/sh\n# bricklayer: starts a program of its agent.\nexec ",
            $crate::tools::node::runtime::agent_folder!(),
            "/bricklayer-agent ",
            $program,
            " \"$@\"\n"
        )
    };
}
pub(crate) use agent_launcher;

/// The text of a resource agent, which passes each action to the launcher with the same name.
macro_rules! resource_agent {
    ($program:literal) => {
        concat!(
            "#!/bin/sh\n# bricklayer: the resource agent ocf:bricklayer:",
            $program,
            ".\nexec /usr/local/lib/bricklayer/",
            $program,
            " agent \"$@\"\n"
        )
    };
}
pub(crate) use resource_agent;

/// The code that a launcher starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Runtime {
    Agent,
    Python,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RuntimeState {
    /// It is missing, or has a damaged file.
    Unusable,
    /// It works, but its programs start slowly.
    Uncompiled,
    Complete,
}

/// What a node has of this version of a [`Runtime`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuntimeReport {
    pub state: RuntimeState,
    /// The node's processor, as `uname -m` prints it. It is empty for the Python package.
    pub machine: String,
}

impl Runtime {
    pub const ALL: [Self; 2] = [Self::Agent, Self::Python];

    /// The runtime whose current version an installed program needs.
    #[must_use]
    pub fn used_by(program: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| program.contains(it.version_folder()))
    }

    /// The parent of the folders of all versions.
    #[must_use]
    pub const fn folder(self) -> &'static str {
        match self {
            Self::Agent => "/usr/local/lib/bricklayer/agent",
            Self::Python => "/usr/local/lib/bricklayer/python",
        }
    }

    fn version_folder(self) -> &'static str {
        match self {
            Self::Agent => agent_folder!(),
            Self::Python => version_folder!(),
        }
    }

    #[must_use]
    pub fn query(self) -> Query<RuntimeReport> {
        let script = if self == Self::Agent { QUERY_AGENT } else { QUERY };
        Query { command: Command::reads(Program::Script(script), [self.version_folder()]), read: read_report }
    }
}

fn read_report(output: &Output) -> Result<RuntimeReport, ReadError> {
    succeeded(output, "coreutils")?;
    let mut report = RuntimeReport { state: RuntimeState::Unusable, machine: String::new() };
    for line in output.stdout.lines() {
        match (line, line.strip_prefix("machine\t")) {
            ("complete", _) => report.state = RuntimeState::Complete,
            ("uncompiled", _) => report.state = RuntimeState::Uncompiled,
            (_, Some(machine)) => machine.clone_into(&mut report.machine),
            _ => {}
        }
    }
    Ok(report)
}

#[must_use]
pub fn install_python() -> Command {
    Command { stdin: Stdin::Package, ..Command::changes(Program::Script(INSTALL), [version_folder!()]) }
}

#[must_use]
pub fn install_agent(build: Stdin) -> Command {
    Command { stdin: build, ..Command::changes(Program::Script(INSTALL_AGENT), [agent_folder!()]) }
}
