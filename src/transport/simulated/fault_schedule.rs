//! Schedules of faults for simulated clusters. A schedule is written by hand or created from a seed, and can be
//! repeated exactly.
//!
//! Faults are scheduled by the sequence number of a command, so a test can put a fault between any two commands. After
//! [`Schedule::until`], there are no more faults, so that a test can expect success.

use std::collections::BTreeMap;

use simulator::{NodeName, World, mix};

/// A failure that a test injects into a simulated command, connection or cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// bricklayer cannot reach the node.
    Unreachable {
        node: NodeName,
        /// How many commands the node stays unreachable for, counting commands on other nodes too.
        commands: u64,
    },
    /// The time limit is reached before the command has an effect.
    TimeoutBefore,
    /// The time limit is reached after the command has had its full effect.
    TimeoutAfter,
    /// The connection is lost after the command has had its full effect.
    Lost,
    /// The simulated command's output is replaced with garbage.
    Garbage,
    /// The second half of the output is missing.
    Truncated,
    /// glusterd is busy with another transaction.
    Busy,
    /// The simulated bricklayer process crashes before the command runs.
    CrashBefore,
    /// The simulated bricklayer process crashes after the command has run, before it receives the result.
    CrashAfter,
    /// The node loses power, and boots again after `for_ms` milliseconds.
    PowerCut {
        node: NodeName,
        for_ms: u64,
    },
    /// Two nodes cannot reach each other on any network.
    LinkCut {
        a: NodeName,
        b: NodeName,
        for_ms: u64,
    },
    /// glusterd is killed, and its bricks with it.
    KillGlusterd {
        node: NodeName,
    },
    /// All brick processes of the node are killed.
    KillBricks {
        node: NodeName,
    },
    KillCorosync {
        node: NodeName,
    },
    /// Two nodes cannot reach each other on one network.
    NetworkCut {
        a: NodeName,
        b: NodeName,
        /// The index of the network among the addresses of a node.
        network: usize,
        for_ms: u64,
    },
    /// The clock of the node jumps by `ms` milliseconds.
    ClockSkew {
        node: NodeName,
        ms: i64,
    },
}

/// The faults to inject into one simulated bricklayer process, by the sequence number of its commands.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schedule {
    /// The seed for random faults, and how many of 1000 commands have one.
    random: Option<(u64, u64)>,
    /// The faults that a test has scheduled explicitly, by the sequence number of the command.
    fixed: BTreeMap<u64, Vec<Fault>>,
    /// The sequence number of the command from which no more faults are injected.
    until: Option<u64>,
}

impl Schedule {
    #[must_use]
    pub fn none() -> Self {
        Self::default()
    }

    /// A schedule with random faults for `per_mille` of 1000 commands.
    #[must_use]
    pub fn seeded(seed: u64, per_mille: u64) -> Self {
        Self { random: Some((seed, per_mille)), ..Self::default() }
    }

    /// Adds a fault to the command with this number. The first command has the number 0.
    #[must_use]
    pub fn and(mut self, command: u64, fault: Fault) -> Self {
        self.fixed.entry(command).or_default().push(fault);
        self
    }

    /// Ends all faults before the command with this number, and restores power, links and clocks. Killed processes are
    /// not started.
    #[must_use]
    pub fn until(self, command: u64) -> Self {
        Self { until: Some(command), ..self }
    }

    /// Whether the faults have ended before the command with this number.
    pub(super) fn is_over(&self, command: u64) -> bool {
        self.until.is_some_and(|until| command >= until)
    }

    /// The faults for the command with this number, which runs on `node`.
    pub(super) fn at(&self, command: u64, node: &NodeName, world: &World) -> Vec<Fault> {
        if self.is_over(command) {
            return Vec::new();
        }
        let mut faults = self.fixed.get(&command).cloned().unwrap_or_default();
        if let Some((seed, per_mille)) = self.random {
            // Each command has its own random numbers, so that an additional fault does not change the later ones.
            let mut random = Random(mix(seed ^ mix(command)));
            if random.below(1000) < per_mille {
                let nodes: Vec<NodeName> = world.nodes.keys().cloned().collect();
                faults.extend(random_fault(&mut random, node, &nodes));
            }
        }
        faults
    }
}

fn random_fault(random: &mut Random, node: &NodeName, nodes: &[NodeName]) -> Option<Fault> {
    let other = nodes.get(random.below_len(nodes.len()))?.clone();
    let second = nodes.get(random.below_len(nodes.len()))?.clone();
    let node = node.clone();
    let for_ms = 1000 + random.below(60_000);
    Some(match random.below(16) {
        0 | 1 => Fault::Unreachable { node, commands: 1 + random.below(12) },
        2 => Fault::TimeoutBefore,
        3 | 4 => Fault::TimeoutAfter,
        5 | 6 => Fault::Lost,
        7 => Fault::Garbage,
        8 => Fault::Truncated,
        9 => Fault::Busy,
        10 => Fault::CrashBefore,
        11 => Fault::CrashAfter,
        12 => Fault::PowerCut { node: other, for_ms },
        13 if other != second => Fault::LinkCut { a: other, b: second, for_ms },
        13 | 14 => Fault::KillBricks { node: other },
        _ if for_ms.is_multiple_of(2) => Fault::KillGlusterd { node: other },
        _ if for_ms % 4 == 1 => Fault::KillCorosync { node: other },
        _ => Fault::ClockSkew { node: other, ms: 90_000 },
    })
}

/// A random number generator that always returns the same numbers for the same seed.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = mix(self.0);
        self.0 % limit
    }

    fn below_len(&mut self, len: usize) -> usize {
        usize::try_from(self.below(len.max(1) as u64)).unwrap_or(0)
    }
}
