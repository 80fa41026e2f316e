//! Caches values that are derived from the simulated state, because every step of the simulated time reads them.

use std::sync::{Arc, OnceLock};

/// A cache for one derived value. All caches are equal, so they do not affect comparisons of the data they belong to.
#[derive(Clone, Debug)]
pub struct Memo<T>(OnceLock<Arc<T>>);

impl<T> Memo<T> {
    /// The cached value. The first call derives it.
    pub fn get_or_derive(&self, derive: impl FnOnce() -> T) -> &Arc<T> {
        self.0.get_or_init(|| Arc::new(derive()))
    }

    /// The cached value, if it has been derived.
    pub fn get(&self) -> Option<&T> {
        self.0.get().map(Arc::as_ref)
    }
}

impl<T> Default for Memo<T> {
    fn default() -> Self {
        Self(OnceLock::new())
    }
}

impl<T> From<T> for Memo<T> {
    fn from(value: T) -> Self {
        Self(Arc::new(value).into())
    }
}

impl<T> PartialEq for Memo<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Memo<T> {}
