//! The builds of the agent that a run can put on the nodes: the embedded one, and those that the spec names.

use std::path::PathBuf;

/// A checksum of the agent's sources, which is the same for all processors.
pub const AGENT_VERSION: &str = env!("AGENT_VERSION");

/// The agent for the processor of this bricklayer. It is empty unless that is a build for Linux.
pub static EMBEDDED_AGENT: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/bricklayer-agent"));

/// The number of each processor in an ELF header, and its name in `uname -m`.
const PROCESSORS: [(u8, &str); 4] = [(21, "ppc64le"), (62, "x86_64"), (183, "aarch64"), (243, "riscv64")];

/// The processor that a program is built for. `None` if bricklayer has no name for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Processor(pub Option<&'static str>);

impl Processor {
    /// Reads the ELF header. Returns `None` unless these are the first bytes of a program for Linux.
    #[must_use]
    pub fn of(program: &[u8]) -> Option<Self> {
        // The types 2 and 3 are programs, unlike a core dump.
        let [0x7f, b'E', b'L', b'F', .., 2 | 3, 0, low, high] = *program.get(..20)? else { return None };
        Some(Self(PROCESSORS.iter().find(|(number, _)| (*number, 0) == (low, high)).map(|(_, name)| *name)))
    }

    /// Whether the program can run where `uname -m` prints `machine`. If both are unknown, only the node can check that.
    #[must_use]
    pub fn fits(self, machine: &str) -> bool {
        self.0 == PROCESSORS.iter().map(|(_, name)| *name).find(|name| *name == machine)
    }
}

/// A file in `agents` of the spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedAgent {
    pub path: PathBuf,
    /// Its processor, or why it cannot be used.
    pub processor: Result<Processor, String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_fits_only_its_own_processor() {
        let of = |number: u8| Processor::of(&[b"\x7fELF", &[0; 12][..], &[3, 0, number, 0]].concat()).unwrap();
        let fitting = |number| ["x86_64", "aarch64", "armv7l"].map(|machine| of(number).fits(machine));
        assert_eq!([62, 183, 40].map(fitting), [[true, false, false], [false, true, false], [false, false, true]]);
        assert_eq!((Processor::of(b""), Processor::of(b"#!/bin/sh\n# a script, not a program")), (None, None));
    }
}
