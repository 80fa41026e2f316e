//! The state of the protocol that outlasts a restart of the daemon, but not the boot.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use lockstep::{Malformed, Mode, OrDash, Run, Step, words};

use crate::system::time::millis;

/// Its text has the fields in this order, with spaces between them. A new version of the daemon takes it over, so a
/// further field must go to the end, and have a default. [`lockstep::Facts`] describes the fields that have its names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct State {
    pub run: Option<Run>,
    pub trusted: bool,
    /// The run of the peer that this node has greeted.
    pub noted_run: Option<Run>,
    pub step: Step,
    pub sealed_epoch: Option<u64>,
    pub mode: Mode,
    pub reach: Reach,
    pub unclean: bool,
    /// The run of the peer with which this resync has compared the replicas.
    pub blamed_run: Option<Run>,
    /// The times are since the boot.
    pub paused_at: Duration,
    pub cool_until: Duration,
    /// How many bricks the client needs.
    pub quorum_count: u8,
    /// A client that has been alone goes on reading from that host, because some of its files are open only there.
    pub reads_from: Option<String>,
    /// The start time of Pacemaker's controller.
    pub controller_started: Option<u64>,
    pub witness: Witness,
    /// When the peer was last a member, or else when the controller started.
    pub seen_at: Duration,
}

/// What the firewall does with the client's requests to the stale brick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// They arrive.
    Both,
    /// They wait.
    Held,
    /// They fail.
    Current,
}
words!(Reach: Both "both", Held "held", Current "current");

/// The DC under which the peer was last a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Witness {
    Nobody,
    Node(String),
    /// Every member knew the peer.
    Everybody,
}

impl State {
    pub fn after_boot(has_stopped_cleanly: bool) -> Self {
        Self {
            run: None,
            trusted: false,
            noted_run: None,
            step: Step::Start,
            sealed_epoch: None,
            mode: Mode::Together,
            reach: Reach::Both,
            unclean: !has_stopped_cleanly,
            blamed_run: None,
            paused_at: Duration::ZERO,
            cool_until: Duration::ZERO,
            quorum_count: 2,
            reads_from: None,
            controller_started: None,
            witness: Witness::Nobody,
            seen_at: Duration::ZERO,
        }
    }
}

impl FromStr for State {
    type Err = Malformed;

    fn from_str(text: &str) -> Result<Self, Malformed> {
        let mut words = text.split_whitespace();
        let mut next = || words.next().ok_or(Malformed);
        Ok(Self {
            run: next()?.parse().ok(),
            trusted: next()?.parse()?,
            noted_run: next()?.parse().ok(),
            step: next()?.parse()?,
            sealed_epoch: next()?.parse().ok(),
            mode: next()?.parse()?,
            reach: next()?.parse()?,
            unclean: next()?.parse()?,
            blamed_run: next()?.parse().ok(),
            paused_at: millis(next()?.parse()?),
            cool_until: millis(next()?.parse()?),
            quorum_count: next()?.parse()?,
            reads_from: Some(next()?.to_owned()).filter(|it| it != "-"),
            controller_started: next()?.parse().ok(),
            witness: match next()? {
                "-" => Witness::Nobody,
                "*" => Witness::Everybody,
                node => Witness::Node(node.to_owned()),
            },
            seen_at: millis(next()?.parse()?),
        })
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { run, trusted, noted_run, step, sealed_epoch, mode, reach, unclean, blamed_run, .. } = self;
        write!(f, "{} {trusted} {} {step} {} ", OrDash(run), OrDash(noted_run), OrDash(sealed_epoch))?;
        write!(f, "{mode} {reach} {unclean} {} ", OrDash(blamed_run))?;
        let [paused_at, cool_until, seen_at] = [self.paused_at, self.cool_until, self.seen_at].map(|it| it.as_millis());
        let witness = match &self.witness {
            Witness::Nobody => "-",
            Witness::Node(node) => node,
            Witness::Everybody => "*",
        };
        let (reads_from, controller) = (OrDash(&self.reads_from), OrDash(&self.controller_started));
        write!(f, "{paused_at} {cool_until} {} {reads_from} {controller} {witness} {seen_at}", self.quorum_count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_of_a_running_daemon_of_the_last_release_is_taken_over_whole() {
        for text in [
            "- false - start - together both true - 0 0 2 - - - 0",
            "a1.9c.5120.7 true b1.3e.4980.6 named 8 paused both false b1.3e.4980.6 81230 119230 2 node01m 5133 * 81100",
            "a1.9c.5120.x true - start - alone current true - 0 0 1 node02m 5133 node01 51330",
        ] {
            assert_eq!(text.parse::<State>().unwrap().to_string(), text);
        }
    }
}
