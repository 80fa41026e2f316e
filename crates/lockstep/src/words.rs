//! How facts are spelled in records, reports and logs.

use std::fmt;
use std::num::ParseIntError;
use std::str::ParseBoolError;

use crate::{Brick, Link, Mode, Names, Peer, Phase, Step};

/// A text is damaged, or is from a newer release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Malformed;

impl From<ParseIntError> for Malformed {
    fn from(_: ParseIntError) -> Self {
        Self
    }
}

impl From<ParseBoolError> for Malformed {
    fn from(_: ParseBoolError) -> Self {
        Self
    }
}

/// Prints a missing value as `-`.
pub struct OrDash<'a, T>(pub &'a Option<T>);

impl<T: fmt::Display> fmt::Display for OrDash<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(value) => value.fmt(f),
            None => f.write_str("-"),
        }
    }
}

/// Gives each variant of an enum a word, for `Display` and `FromStr`.
#[macro_export]
macro_rules! words {
    ($type:ty: $($variant:ident $word:literal),+ $(,)?) => {
        impl ::std::fmt::Display for $type {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                f.write_str(match self { $(Self::$variant => $word),+ })
            }
        }

        impl ::std::str::FromStr for $type {
            type Err = $crate::Malformed;

            fn from_str(word: &str) -> ::std::result::Result<Self, $crate::Malformed> {
                match word {
                    $($word => Ok(Self::$variant),)+
                    _ => Err($crate::Malformed),
                }
            }
        }
    };
}

words!(Brick: Down "down", Failing "failing", Full "full", Up "up");
words!(Link: Ok "ok", Closed "closed", Silent "silent");
words!(Mode: Together "together", Alone "alone", Paused "paused");
words!(Names: Many "many", Few "few", None "none");
words!(Peer: Unknown "unknown", Member "member", Off "off");
words!(Phase: None "none", Waiting "waiting", Mounting "mounting", Mounted "mounted");
words!(Step: Start "start", Naming "naming", Named "named", Closing "closing", Healing "healing", Healed "healed",
    Cleared "cleared", Synced "synced");
