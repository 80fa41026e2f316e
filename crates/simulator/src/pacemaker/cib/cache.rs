//! The configuration section of a CIB, with the parsed and printed forms cached beside the XML.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::config::Config;
use super::xml::Element;
use crate::world::memo::Memo;

/// The configuration section of a CIB. Copies of the CIB share it until one of them changes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CibConfiguration {
    element: Arc<Element>,
    #[serde(skip)]
    config: Memo<Config>,
    #[serde(skip)]
    printed: Memo<String>,
}

impl CibConfiguration {
    #[must_use]
    pub fn config(&self) -> Arc<Config> {
        Arc::clone(self.config.get_or_derive(|| Config::from_xml(&self.element)))
    }

    /// The section as it is printed within the `cib` element.
    #[must_use]
    pub fn printed(&self) -> &str {
        self.printed.get_or_derive(|| {
            let mut text = String::new();
            self.element.print_indented(1, &mut text);
            text
        })
    }
}

impl From<Element> for CibConfiguration {
    fn from(element: Element) -> Self {
        Self { element: Arc::new(element), config: Memo::default(), printed: Memo::default() }
    }
}

impl Deref for CibConfiguration {
    type Target = Element;

    fn deref(&self) -> &Element {
        &self.element
    }
}

impl DerefMut for CibConfiguration {
    fn deref_mut(&mut self) -> &mut Element {
        (self.config, self.printed) = (Memo::default(), Memo::default());
        Arc::make_mut(&mut self.element)
    }
}
