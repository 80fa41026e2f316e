//! Runs the tasks of a resync from node01 to node02, in the order of the daemon's actions.

use std::sync::atomic::{AtomicU32, Ordering};

use fastrand::Rng;

use super::Pair;

const KILLED: i32 = 128 + 9;
const MOST_KILLS_PER_STEP: u32 = 3;

/// What a resync looks at, beside the marks.
#[derive(Clone, Copy)]
pub enum Compare {
    /// As after a lost link.
    Nothing,
    /// As after a power cut: all names and metadata, and the contents of the files that have changed since this time.
    Since(u64),
    /// As after a power cut with an image: the indices show which shards differ.
    Others,
    /// The same, and the shards that have changed since this time.
    OthersAndSince(u64),
    All,
}

pub struct Resync<'a> {
    pair: &'a Pair,
    compare: Compare,
    id: u32,
    /// Chooses where the workers are killed.
    killer: Option<&'a mut Rng>,
    pub kills: u32,
}

impl<'a> Resync<'a> {
    pub fn new(pair: &'a Pair, compare: Compare) -> Self {
        static IDS: AtomicU32 = AtomicU32::new(0);
        Self { pair, compare, id: IDS.fetch_add(1, Ordering::Relaxed), killer: None, kills: 0 }
    }

    pub fn killed_at_random(self, rng: &'a mut Rng) -> Self {
        Self { killer: Some(rng), ..self }
    }

    /// Runs all steps, and asserts that both bricks then have what node01 had before.
    #[track_caller]
    pub fn assert_copies(&mut self) {
        let current = self.pair.manifest("node01");
        assert_ne!(self.pair.manifest("node02"), current, "the test has made no difference");
        self.run();
        self.pair.assert_both_have(&current);
    }

    #[track_caller]
    pub fn run(&mut self) {
        self.mark().heal_before_pause().pause().heal_data().finish();
    }

    #[track_caller]
    pub fn mark(&mut self) -> &mut Self {
        let id = self.id;
        let trust =
            if matches!(self.compare, Compare::Others | Compare::OthersAndSince(_)) { "trust-indices" } else { "" };
        let (blanks, compare) = match self.compare {
            Compare::Nothing => ("", String::new()),
            Compare::Since(time) => ("add-blanks", format!("compare,{id},{time},confirmed blame-dirty")),
            Compare::Others => (trust, format!("compare,{id},0,confirmed blame-dirty")),
            Compare::OthersAndSince(time) => (trust, format!("compare,{id},{time},confirmed blame-dirty")),
            Compare::All => ("add-blanks", format!("compare,{id},0,proof{id} blame-dirty")),
        };
        self.step(&format!("tasks node02 {blanks} mend,{id} hand-over-dirty hand-over-blame sync"));
        self.step(&format!("tasks node01 {trust} mend blame-dirty {compare}"))
    }

    /// A client may write to node01 meanwhile.
    #[track_caller]
    pub fn heal_before_pause(&mut self) -> &mut Self {
        self.step("heal files 'few|none'").step("tasks node01 sync find-locks")
    }

    /// No client may write meanwhile.
    #[track_caller]
    pub fn pause(&mut self) -> &mut Self {
        self.step("tasks node01 blame-dirty clear-dirty release-locks")
            .step("heal names none")
            .step("tasks node01 sync")
    }

    /// A client may write to both bricks meanwhile.
    #[track_caller]
    pub fn heal_data(&mut self) -> &mut Self {
        self.step("heal_data")
    }

    #[track_caller]
    pub fn finish(&mut self) -> &mut Self {
        self.step("tasks node01 recheck").step("tasks node02 remove-listing require-shards sync")
    }

    /// Like the daemon, repeats a step that was killed.
    #[track_caller]
    fn step(&mut self, script: &str) -> &mut Self {
        for _ in 0..MOST_KILLS_PER_STEP {
            let Some(rng) = &mut self.killer else { break };
            // The first writes only connect. Short steps need early points, and long ones late points.
            let scale = rng.u32(3..8);
            match self.pair.try_sh(&format!("KILL_AT={} {script}", 8 + rng.u32(..1 << scale))).0 {
                0 => return self,
                code => assert_eq!(code, KILLED, "{script}"),
            }
            self.kills += 1;
        }
        self.pair.sh(script);
        self
    }
}
