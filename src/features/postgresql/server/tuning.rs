//! Derives the memory and WAL settings of a server from the memory of its nodes.
//!
//! The defaults of PostgreSQL rely on the page cache of a local disk. On a volume, each page that leaves
//! `shared_buffers` costs a round trip to the bricks. `docs/postgresql.md` has the reason for each setting.

use std::collections::BTreeMap;

use crate::model::{Difference, FieldKind, NodeName};

/// The setting that loads `pg_prewarm`.
pub const PRELOAD_LIBRARIES: &str = "shared_preload_libraries";

/// The rule for one PostgreSQL size setting: the database's share of memory / `divisor`, within `min` and `max` MB.
struct SizeRule {
    name: &'static str,
    divisor: u64,
    min: u64,
    max: u64,
}

const SIZE_RULES: [SizeRule; 5] = [
    // After heavy writes, reads reach 0.3 of a local disk if the data does not fit, and 1.0 if it does.
    SizeRule { name: "shared_buffers", divisor: 4, min: 32, max: u64::MAX },
    // Less than the usual three quarters, because the mount and the local brick both cache the same pages.
    SizeRule { name: "effective_cache_size", divisor: 2, min: 64, max: u64::MAX },
    // A sort that does not fit writes temporary files to the volume. Each autovacuum worker may use as much.
    SizeRule { name: "maintenance_work_mem", divisor: 32, min: 64, max: 1024 },
    // A failover writes every page in the WAL since the last checkpoint, at 0.33 ms each. For 2 GB, that is 90 s.
    SizeRule { name: "max_wal_size", divisor: 16, min: 1024, max: 2048 },
    // A segment that is kept need not be filled with zeros on every brick while commits wait for it.
    SizeRule { name: "min_wal_size", divisor: 64, min: 80, max: 512 },
];

/// The inputs for tuning one `PostgreSQL` server: its share of memory, and whether `pg_prewarm` is available.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tuning {
    /// The node on which the database has the smallest share of memory.
    pub node: NodeName,
    pub memory_mb: u64,
    /// How many databases may run on `node` at the same time, and so share its memory.
    pub databases: u64,
    /// Whether the server package of every node contains `pg_prewarm` with its automatic mode.
    pub has_prewarm: bool,
}

/// A PostgreSQL setting whose value bricklayer has chosen, with the reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TunedSetting {
    pub name: &'static str,
    pub value: String,
    /// How the value was calculated, or what it is for. Plans show this next to the value.
    reason: String,
}

impl TunedSetting {
    #[must_use]
    pub fn difference(&self) -> Difference {
        let kind = if self.name == "shared_buffers" { FieldKind::KeySetting } else { FieldKind::Setting };
        Difference::new(self.name, format!("{} ({})", self.value, self.reason)).of_kind(kind)
    }
}

impl Tuning {
    #[must_use]
    pub fn share_mb(&self) -> u64 {
        self.memory_mb / self.databases
    }

    /// The settings for a new database.
    #[must_use]
    pub fn settings(&self) -> Vec<TunedSetting> {
        SIZE_RULES.iter().map(|rule| self.size_setting(rule)).chain(self.prewarm_settings()).collect()
    }

    /// The settings to recommend for a running server: sizes that are off by more than a factor of two, and
    /// `pg_prewarm` if no library is preloaded. Smaller differences are not worth a restart.
    #[must_use]
    pub fn suggestions(&self, sizes_mb: &BTreeMap<String, u64>, libraries: Option<&str>) -> Vec<TunedSetting> {
        let is_far_off = |rule: &&SizeRule| {
            let derived = self.size_mb(rule);
            sizes_mb.get(rule.name).is_some_and(|size| !(derived / 2..=derived * 2).contains(size))
        };
        let has_no_libraries = libraries.is_some_and(str::is_empty);
        let sizes = SIZE_RULES.iter().filter(is_far_off).map(|rule| self.size_setting(rule));
        sizes
            .chain(self.prewarm_settings().filter(|setting| has_no_libraries && setting.name == PRELOAD_LIBRARIES))
            .collect()
    }

    fn size_mb(&self, rule: &SizeRule) -> u64 {
        (self.share_mb() / rule.divisor).clamp(rule.min, rule.max)
    }

    fn size_setting(&self, rule: &SizeRule) -> TunedSetting {
        let size = self.size_mb(rule);
        let sharing = if self.databases > 1 { format!(" / {} databases", self.databases) } else { String::new() };
        let limit = match size.cmp(&(self.share_mb() / rule.divisor)) {
            std::cmp::Ordering::Greater => ", raised to the minimum",
            std::cmp::Ordering::Equal => "",
            std::cmp::Ordering::Less => ", lowered to the maximum",
        };
        let memory = size_text(self.memory_mb);
        let reason = format!("{memory} of memory on {}{sharing} / {}{limit}", self.node, rule.divisor);
        TunedSetting { name: rule.name, value: size_text(size), reason }
    }

    /// The settings that enable `pg_prewarm`, if all nodes have it. It keeps its list of cached pages in the data
    /// directory, so it also fills the cache after a failover.
    fn prewarm_settings(&self) -> impl Iterator<Item = TunedSetting> {
        let settings = [
            (PRELOAD_LIBRARIES, "pg_prewarm", "fills the cache after a failover"),
            ("pg_prewarm.autoprewarm_interval", "60s", "saves the list of cached pages"),
        ];
        let available = settings.into_iter().filter(|_| self.has_prewarm);
        available.map(|(name, value, reason)| TunedSetting { name, value: value.to_owned(), reason: reason.to_owned() })
    }
}

/// Formats a size as PostgreSQL does.
fn size_text(mb: u64) -> String {
    if mb.is_multiple_of(1024) { format!("{}GB", mb / 1024) } else { format!("{mb}MB") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tuning(memory_mb: u64, databases: u64) -> Tuning {
        Tuning { node: NodeName::new("n1").unwrap(), memory_mb, databases, has_prewarm: false }
    }

    fn values(settings: &[TunedSetting]) -> Vec<&str> {
        settings.iter().map(|setting| setting.value.as_str()).collect()
    }

    #[test]
    fn sizes_follow_the_share_of_memory_within_their_limits() {
        assert_eq!(values(&tuning(960, 1).settings()), ["240MB", "480MB", "64MB", "1GB", "80MB"]);
        assert_eq!(values(&tuning(256 * 1024, 1).settings()), ["64GB", "128GB", "1GB", "2GB", "512MB"]);
        let shared = tuning(16 * 1024, 2).settings();
        assert_eq!(shared[0].difference().to.unwrap(), "2GB (16GB of memory on n1 / 2 databases / 4)");
        assert!(shared[3].reason.ends_with("/ 16, raised to the minimum"));
    }

    #[test]
    fn only_settings_that_are_far_off_are_suggested() {
        let suggested = |shared_buffers, libraries: &str| {
            let sizes = [("shared_buffers".to_owned(), shared_buffers)].into();
            values(&Tuning { has_prewarm: true, ..tuning(8192, 1) }.suggestions(&sizes, Some(libraries))).join(" ")
        };
        assert_eq!(suggested(128, ""), "2GB pg_prewarm");
        assert_eq!(suggested(1024, "pg_cron"), "", "the suggestion would unload pg_cron");
        assert_eq!(suggested(6000, "pg_prewarm"), "2GB", "too large for a node that was added later");
    }
}
