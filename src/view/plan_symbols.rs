//! The symbols (`+`, `-`, `~`) and colours of changes, for both the short and the detailed output of `plan`.

use super::text::{Paint, Piece};
use crate::model::{Difference, Risk, Step, Work};

/// A symbol with its colour.
pub(super) type Symbol = (&'static str, Paint);

pub(super) const ADDED: Symbol = ("+", Paint::Good);
pub(super) const REMOVED: Symbol = ("-", Paint::Bad);
pub(super) const CHANGED: Symbol = ("~", Paint::Warn);

pub(super) fn symbol(step: &Step) -> Symbol {
    match &step.work {
        Work::Wait(_) => ("…", Paint::Dim),
        Work::Blocked(_) => ("!", Paint::Bad),
        Work::Run(_) => symbol_of(&step.why),
    }
}

/// The symbol for differences: `+` if fields are only added, `-` if they are only removed, `~` for any other change.
pub(super) fn symbol_of<'a>(differences: impl IntoIterator<Item = &'a Difference, IntoIter: Clone>) -> Symbol {
    let mut differences = differences.into_iter();
    let mut others = differences.clone();
    if differences.clone().next().is_none() {
        CHANGED
    } else if differences.all(|difference| difference.from.is_none()) {
        ADDED
    } else if others.all(|difference| difference.to.is_none()) {
        REMOVED
    } else {
        CHANGED
    }
}

pub(super) fn risk_paint(risk: Risk) -> Paint {
    if risk == Risk::Destructive { Paint::Bad } else { Paint::Warn }
}

/// Formats a changed field as the coloured text `FIELD OLD → NEW`.
pub(super) fn difference<'a>(field: &'a str, change: &'a Difference) -> Vec<Piece<'a>> {
    let field = (Paint::Plain, field);
    match (change.from.as_deref(), change.to.as_deref()) {
        (Some(from), Some(to)) => vec![field, (Paint::Bad, from), (Paint::Plain, "→"), (Paint::Good, to)],
        (None, Some(to)) => vec![field, (Paint::Good, to)],
        (Some(from), None) => vec![field, (Paint::Bad, from), (Paint::Plain, "→ (removed)")],
        (None, None) => vec![field],
    }
}
