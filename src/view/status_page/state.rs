//! The state of a cluster in one word. Each state has a word, a shape and a colour of its own.

use base64::prelude::{BASE64_STANDARD, Engine};
use maud::{Markup, Render, html};

use crate::model::Impact;

/// The CSS class that gives an element the colour of its state. The state is always written in words, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    Good,
    Warn,
    Bad,
    /// Stopped on purpose.
    Paused,
    Unknown,
}

impl Tone {
    pub fn class(self) -> &'static str {
        match self {
            Self::Good => "good",
            Self::Warn => "warn",
            Self::Bad => "bad",
            Self::Paused => "paused",
            Self::Unknown => "unknown",
        }
    }
}

impl Render for Tone {
    fn render_to(&self, buffer: &mut String) {
        buffer.push_str(self.class());
    }
}

/// The worst comes first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum OverallState {
    Down,
    #[default]
    Unknown,
    AtRisk,
    Stopped,
    NotChecked,
    Healthy,
}

impl OverallState {
    pub fn needs_attention(self) -> bool {
        self <= Self::AtRisk
    }

    pub fn word(self) -> &'static str {
        match self {
            Self::Down => Impact::Down.word(),
            Self::Unknown => Impact::Unknown.word(),
            Self::AtRisk => Impact::AtRisk.word(),
            Self::Stopped => Impact::Stopped.word(),
            Self::NotChecked => "not checked yet",
            Self::Healthy => Impact::Healthy.word(),
        }
    }

    pub fn tone(self) -> Tone {
        match self {
            Self::Down => Tone::Bad,
            Self::AtRisk => Tone::Warn,
            Self::Stopped => Tone::Paused,
            Self::Unknown | Self::NotChecked => Tone::Unknown,
            Self::Healthy => Tone::Good,
        }
    }

    pub fn mark(self) -> Markup {
        let (colour, shape, sign) = match self {
            Self::Down => ("#d32f2f", "M7.5 1h9L23 7.5v9L16.5 23h-9L1 16.5v-9z", "M8 8l8 8M16 8l-8 8"),
            Self::AtRisk => ("#c77700", "M12 1l12 21H0z", "M12 9v5M12 18.5v.01"),
            Self::Stopped => ("#3f6fb5", "M2 2h20v20H2z", "M9 8v8M15 8v8"),
            Self::Unknown | Self::NotChecked => {
                ("#6b7280", "M12 0l12 12-12 12L0 12z", "M9.5 9.5a2.5 2.5 0 1 1 2.5 2.5v1M12 17v.01")
            }
            Self::Healthy => ("#1f9259", "M12 1a11 11 0 0 0 0 22 11 11 0 0 0 0-22", "M7 12.5l3.5 3.5L17 9"),
        };
        html! {
            svg .mark xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24" aria-hidden="true" {
                path d=(shape) fill=(colour) {}
                path d=(sign) fill="none" stroke="#fff" stroke-width="2.3" stroke-linecap="round" {}
            }
        }
    }

    /// The icon of the browser's tab. It is in the URL itself, because a page needs one when its server is gone.
    pub fn icon(self) -> String {
        format!("data:image/svg+xml;base64,{}", BASE64_STANDARD.encode(self.mark().into_string()))
    }
}
