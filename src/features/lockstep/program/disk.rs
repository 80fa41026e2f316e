//! What a daemon knows about the errors of its disk. `disk.sh` finds them.

use jiff::Timestamp;

/// A past error is reported for so long.
const REMEMBERED_SECONDS: i64 = 30 * 86_400;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskHealth {
    /// The text has the devices, and then what happened.
    pub last_error: Option<DiskEvent>,
    /// The text names the place for which no current replica had the data.
    pub last_loss: Option<DiskEvent>,
    /// The repairs that are due.
    pub defects: Vec<Defect>,
    /// Whether the image has failed to mount from this replica.
    pub is_unmountable: bool,
    /// Whether nothing on this node has written to the volume since both replicas were current.
    pub is_untouched: bool,
    /// Whether the disk is left behind, because it keeps stalling.
    pub is_slow: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskEvent {
    pub at: Timestamp,
    pub is_recent: bool,
    pub text: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Defect {
    /// Whether the image lacks shards.
    pub is_gap: bool,
    /// Whether the user must choose between a lost block and older data.
    pub is_undecided: bool,
    /// Why the last attempt to repair it has failed.
    pub obstacle: Option<String>,
}

impl DiskHealth {
    /// Takes the kinds and the values of the lines of `query-lockstep-daemon`.
    pub(super) fn of<'a>(lines: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        let mut health = Self::default();
        for (kind, value) in lines {
            match kind {
                "disk" => health.last_error = DiskEvent::parse(value),
                "loss" => health.last_loss = DiskEvent::parse(value),
                "unmountable" => health.is_unmountable = true,
                "slow" => health.is_slow = true,
                "untouched" => health.is_untouched = true,
                "defect" => {
                    let (name, obstacle) = value.split_once(' ').unwrap_or((value, ""));
                    let obstacle = (!obstacle.is_empty()).then(|| obstacle.to_owned());
                    health.defects.push(Defect { is_gap: name == "gaps", is_undecided: name == "undecided", obstacle });
                }
                _ => {}
            }
        }
        health
    }
}

impl DiskEvent {
    /// `TIME AGE TEXT`
    fn parse(value: &str) -> Option<Self> {
        let [time, age, text] = value.splitn(3, ' ').collect::<Vec<_>>()[..] else { return None };
        let at = Timestamp::from_second(time.parse().ok()?).ok()?;
        Some(Self { at, is_recent: age.parse::<i64>().ok()? < REMEMBERED_SECONDS, text: text.to_owned() })
    }
}
