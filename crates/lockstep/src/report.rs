//! The report that each daemon publishes as a node attribute, for its peer and for `bricklayer status`.

use std::fmt;
use std::str::FromStr;

use crate::{Brick, Malformed, OrDash, Record, Run, Step};

/// It rises only if a field changes its meaning. A report without it has this version.
const VERSION: &str = "1";

/// Its text has the fields in this order, with commas between them, and the version before `ill`. A later release may
/// add fields at the end. [`crate::Facts`] describes the fields that have its names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub run: Run,
    /// The run of the peer that this node has noted.
    pub echo: Option<Run>,
    pub record: Record,
    pub brick: Brick,
    pub step: Step,
    pub sealed: bool,
    pub unclean: bool,
    pub asks: bool,
    pub detached: bool,
    /// The daemon of release 0.3.0 controls a client that has mounted the volume before it moved to lockstep.
    pub inherited: bool,
    /// Pacemaker shows the peer as down, but has neither fenced it nor seen it shut down.
    pub doubts: bool,
    /// A run of the peer whose replica has gone back in time.
    pub rejects: Option<Run>,
    /// The service makes work faster than this node's healer does it.
    pub behind: bool,
    pub indexed: bool,
    pub untouched: bool,
    /// The system disk is read-only, or hangs.
    pub ill: bool,
    /// The disk of the brick has stalled within the last minute.
    pub sluggish: bool,
}

impl FromStr for Report {
    type Err = Malformed;

    fn from_str(text: &str) -> Result<Self, Malformed> {
        let mut fields = text.split(',');
        let mut next = || fields.next().ok_or(Malformed);
        let report = Self {
            run: next()?.parse()?,
            echo: next()?.parse().ok(),
            record: Record { epoch: next()?.parse()?, holder: next()?.parse()?, since: next()?.parse()? },
            brick: next()?.parse()?,
            step: next()?.parse()?,
            sealed: next()?.parse()?,
            unclean: next()?.parse()?,
            asks: next()?.parse()?,
            detached: next()?.parse()?,
            inherited: next()?.parse()?,
            doubts: next()?.parse()?,
            rejects: next()?.parse().ok(),
            behind: next() == Ok("true"),
            indexed: next() == Ok("true"),
            untouched: next() == Ok("true"),
            ill: false,
            sluggish: false,
        };
        if next().unwrap_or(VERSION) != VERSION {
            return Err(Malformed);
        }
        Ok(Self { ill: next() == Ok("true"), sluggish: next() == Ok("true"), ..report })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { run, echo, record: Record { epoch, holder, since }, brick, step, sealed, unclean, asks, .. } = self;
        write!(f, "{run},{},{epoch},{holder},{since},{brick},{step},{sealed},{unclean},{asks},", OrDash(echo))?;
        let Self { detached, inherited, doubts, rejects, behind, indexed, untouched, .. } = self;
        write!(f, "{detached},{inherited},{doubts},{},{behind},{indexed},{untouched},", OrDash(rejects))?;
        write!(f, "{VERSION},{},{}", self.ill, self.sluggish)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OF_EVERY_RELEASE: &str =
        "a1.b.5.2,-,4,node02@9f3c,1700000000,full,naming,false,false,true,false,false,false,-";

    #[test]
    fn a_report_of_an_earlier_or_later_release_opens() {
        for rest in ["", ",false,false", ",false,false,false,1", ",false,false,false,1,false,false,more"] {
            let report: Report = [OF_EVERY_RELEASE, rest].concat().parse().unwrap();
            assert_eq!(report.to_string(), [OF_EVERY_RELEASE, ",false,false,false,1,false,false"].concat());
            assert_eq!((report.run.replica(), report.brick, report.asks), ("a1", Brick::Full, true));
        }
    }

    #[test]
    fn a_short_or_damaged_report_and_one_with_another_meaning_do_not() {
        let damaged = [(",4,", ",x,"), ("@9f3c", ""), ("full", "half")].map(|it| OF_EVERY_RELEASE.replace(it.0, it.1));
        let others = [String::new(), "a1,b2,4,both".to_owned(), [OF_EVERY_RELEASE, ",false,false,false,2"].concat()];
        for text in damaged.iter().chain(&others) {
            assert_eq!(text.parse::<Report>(), Err(Malformed), "{text}");
        }
    }
}
