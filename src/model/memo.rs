//! Remembers the last results of slow pure functions, because consecutive plans mostly call them with the same inputs.
//!
//! Without it, a simulation test takes a quarter more processor time.

use std::any::{Any, TypeId};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The last input and result of each function, by the type of the function. Also the last shared value of each type.
type LastCalls = BTreeMap<TypeId, Arc<dyn Any + Send + Sync>>;

/// A cache that never changes a result. So all caches are equal, and a copy starts empty.
#[derive(Debug, Default)]
pub struct Memo(Mutex<LastCalls>);

impl Memo {
    /// Returns `function(&input)`, without calling it again if its last input was equal.
    pub fn call<F, I, O>(&self, function: F, input: I) -> Arc<O>
    where
        F: Fn(&I) -> O + 'static,
        I: Eq + Send + Sync + 'static,
        O: Send + Sync + 'static,
    {
        const { assert!(size_of::<F>() == 0, "the result must depend only on the input, not on captured values") };
        if let Some(last) = self.last_calls().get(&TypeId::of::<F>())
            && let Some((last_input, result)) = last.downcast_ref::<(I, Arc<O>)>()
            && *last_input == input
        {
            return Arc::clone(result);
        }
        let result = Arc::new(function(&input));
        self.last_calls().insert(TypeId::of::<F>(), Arc::new((input, Arc::clone(&result))));
        result
    }

    /// A shared copy of `value`, which is the same as last time if the value is equal. As an input of [`Self::call`],
    /// it is quick to clone and to compare.
    pub fn share<T: Clone + Eq + Send + Sync + 'static>(&self, value: &T) -> Arc<T> {
        let mut last_calls = self.last_calls();
        let last = last_calls.get(&TypeId::of::<T>()).and_then(|last| Arc::clone(last).downcast::<T>().ok());
        last.filter(|last| **last == *value).unwrap_or_else(|| {
            let copy = Arc::new(value.clone());
            last_calls.insert(TypeId::of::<T>(), Arc::<T>::clone(&copy));
            copy
        })
    }

    fn last_calls(&self) -> MutexGuard<'_, LastCalls> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Clone for Memo {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl PartialEq for Memo {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Memo {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_is_reused_only_for_the_same_function_and_an_equal_input() {
        let memo = Memo::default();
        let (double, square) = (|n: &u32| n * 2, |n: &u32| n * n);
        let six = memo.call(double, 3);
        assert_eq!(*memo.call(square, 3), 9);
        assert!(Arc::ptr_eq(&six, &memo.call(double, 3)));
        assert_eq!(*memo.call(double, 4), 8);
    }

    #[test]
    fn a_shared_copy_is_reused_only_for_an_equal_value() {
        let memo = Memo::default();
        assert!(Arc::ptr_eq(&memo.share(&3), &memo.share(&3)));
        assert_eq!(*memo.share(&4), 4);
    }
}
