//! The error of a value in a spec, with a hint that survives the way through serde.

use serde::de::{Error, Unexpected};

use super::InvalidName;

/// Why a value in a spec is wrong, and what to write instead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidValue {
    message: String,
    /// Empty if the message already has the rule.
    hint: String,
}

impl InvalidValue {
    pub fn new(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { message: message.into(), hint: hint.into() }
    }

    /// Converts this to the error of a deserializer. Unlike `Error::custom`, `Error::invalid_value` takes two texts, so
    /// the reader of specs gets the message and the hint separately.
    #[must_use]
    pub fn into_error<E: Error>(self) -> E {
        E::invalid_value(Unexpected::Other(&self.message), &self.hint.as_str())
    }
}

impl From<InvalidName> for InvalidValue {
    fn from(error: InvalidName) -> Self {
        Self::new(error.to_string(), "")
    }
}
