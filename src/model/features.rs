//! The list through which the layers reach the features, without importing them.

use std::any::{Any, type_name};
use std::fmt;

/// One table for each layer, with the features that play its roles. A layer defines the type of its table, and finds
/// it by that type. So this list depends on no layer.
#[derive(Clone, Copy)]
pub(crate) struct Features(pub(crate) &'static [&'static (dyn Any + Sync)]);

impl Features {
    pub(crate) fn get<Table: Any>(self) -> &'static Table {
        let table = self.0.iter().find_map(|table| (*table as &dyn Any).downcast_ref());
        table.unwrap_or_else(|| panic!("`features::ALL` lacks a `{}`", type_name::<Table>()))
    }
}

impl PartialEq for Features {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self.0, other.0)
    }
}

impl Eq for Features {}

impl fmt::Debug for Features {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Features")
    }
}
