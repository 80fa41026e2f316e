//! The status page's chart of pending heal entries: one bar per minute for the last hour of each volume.

use std::collections::BTreeMap;

use jiff::Timestamp;
use maud::{Markup, html};

use crate::model::{VolumeName, VolumeStatus};

const MINUTES: i64 = 60;

/// The highest number of entries to heal, by volume and minute. A minute without a known number is missing.
#[derive(Clone, Debug, Default)]
pub struct HealCounts(BTreeMap<VolumeName, BTreeMap<i64, u64>>);

impl HealCounts {
    pub fn add(&mut self, volumes: &[VolumeStatus], now: Timestamp) {
        self.0.retain(|name, _| volumes.iter().any(|volume| volume.name == *name));
        for volume in volumes {
            let counts = self.0.entry(volume.name.clone()).or_default();
            counts.retain(|at, _| minute(now) - at < MINUTES);
            if let Some(entries) = volume.heal_pending {
                let highest = counts.entry(minute(now)).or_default();
                *highest = entries.max(*highest);
            }
        }
    }

    /// The highest number of pending heal entries in each minute of the last hour, oldest first.
    fn last_hour(&self, volume: &VolumeName, now: Timestamp) -> Vec<Option<u64>> {
        (0..MINUTES).rev().map(|age| self.0.get(volume)?.get(&(minute(now) - age)).copied()).collect()
    }

    pub(super) fn chart(&self, volume: &VolumeStatus, now: Timestamp) -> Markup {
        let counts = self.last_hour(&volume.name, now);
        let peak = counts.iter().flatten().copied().max().unwrap_or_default();
        html! {
            div .heal {
                p {
                    small { "Files with an outdated copy" br; "(entries to heal)" }
                    @if let Some(entries) = volume.heal_pending { strong { (entries) } }
                    @else { strong .muted { "unknown" } }
                }
                figure {
                    svg viewBox="0 0 598 40" preserveAspectRatio="none" aria-hidden="true" {
                        @for (index, count) in counts.into_iter().enumerate() { (bar(index, count, peak)) }
                    }
                    figcaption .spread {
                        small { "1 h ago" }
                        @if peak > 0 { small { "peak " (peak) } }
                        small { "now" }
                    }
                }
            }
        }
    }
}

fn bar(index: usize, count: Option<u64>, peak: u64) -> Markup {
    let (class, height) = match count {
        None => ("gap", 2),
        Some(0) => ("good", 4),
        Some(entries) => ("warn", 5 + entries.saturating_mul(35) / peak),
    };
    html! { rect .(class) x=(index * 10) y=(40 - height) width="8" height=(height) {} }
}

fn minute(at: Timestamp) -> i64 {
    at.as_second() / 60
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::status::tests::degraded;

    #[test]
    fn the_highest_known_count_of_each_minute_is_kept_for_one_hour() {
        let (volume, mut counts) = (degraded().volumes.remove(0), HealCounts::default());
        let at = |second| Timestamp::from_second(second).unwrap();
        for (second, heal_pending) in [(0, Some(5)), (3480, Some(823)), (3510, Some(9)), (3540, None), (3600, Some(0))]
        {
            counts.add(&[VolumeStatus { heal_pending, ..volume.clone() }], at(second));
        }
        assert_eq!(counts.last_hour(&volume.name, at(3600))[57..], [Some(823), None, Some(0)]);
        assert_eq!(counts.0[&volume.name].len(), 2);
    }
}
