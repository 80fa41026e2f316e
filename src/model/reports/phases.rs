//! The states that `status` reports for members, services and volumes. Text, JSON and metrics use the same words.

use std::fmt;

use schemars::JsonSchema;
use serde::Serialize;

macro_rules! phases {
    ($($(#[$doc:meta])* $name:ident { $($variant:ident = $word:literal,)* })*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
        pub enum $name {
            $(#[serde(rename = $word)] $variant,)*
        }

        impl $name {
            #[must_use]
            pub fn word(self) -> &'static str {
                match self {
                    $(Self::$variant => $word,)*
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self.word())
            }
        }
    )*};
}

phases! {
    /// The observed state of a cluster member.
    MemberPhase {
        Online = "online",
        Offline = "offline",
        Joining = "joining",
        ToBeFenced = "to be fenced",
        Standby = "standby",
        Maintenance = "maintenance",
        WithoutRgmanager = "without rgmanager",
    }

    /// The observed state of a service.
    ServicePhase {
        Started = "started",
        Starting = "starting",
        Waiting = "waiting",
        Stopping = "stopping",
        Stopped = "stopped",
        Failed = "failed",
        Frozen = "frozen",
        NotConfigured = "not configured",
    }

    /// The observed state of a volume.
    VolumePhase {
        Started = "Started",
        Stopped = "Stopped",
        Missing = "Missing",
    }
}
