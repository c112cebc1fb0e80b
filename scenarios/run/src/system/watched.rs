//! A part of a node that knows when it may have changed, so that a property over it is judged only then.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cell::Cell;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// The revision of a value that nobody has looked at since it was last borrowed mutably.
pub(super) const UNSEEN: u64 = 0;

/// A value that notices every mutable borrow. See [`OwnProperty::watching`](super::OwnProperty::watching).
///
/// It derefs to the value, so the value's methods work on it, and `*` gives the value itself. The usual derives of a
/// node treat it as they do the value. A change through a `Cell`, a `RefCell` or a lock inside it is not noticed.
///
/// ```
/// # extern crate squall_run as squall;
/// use squall::system::Watched;
///
/// let mut log = Watched::new(vec![1]);
/// log.push(2);
/// assert_eq!(*log, [1, 2]);
/// ```
#[derive(Default)]
pub struct Watched<T> {
    value: T,
    /// Two values with the same revision, other than [`UNSEEN`], are copies of each other. A count of the borrows would
    /// not do: a node may replace the whole value by a new or an older one that has the same count.
    revision: AtomicU64,
}

impl<T> Watched<T> {
    /// Wraps `value`.
    pub const fn new(value: T) -> Self {
        Self {
            value,
            revision: AtomicU64::new(UNSEEN),
        }
    }

    /// Returns the value.
    pub fn into_inner(self) -> T {
        self.value
    }

    /// Returns a number that differs from an earlier one unless the value is the same. It depends on the thread and on
    /// earlier runs, so it must decide nothing else.
    #[inline]
    pub(super) fn revision(&self) -> u64 {
        if self.revision.load(Relaxed) == UNSEEN {
            self.revision.store(issue_revision(), Relaxed);
        }
        self.revision.load(Relaxed)
    }
}

/// Returns a number that no thread has had. Threads take them in blocks, so that they seldom share a counter.
fn issue_revision() -> u64 {
    const BLOCK: u64 = 1 << 16;
    static NEXT_BLOCK: AtomicU64 = AtomicU64::new(BLOCK);
    thread_local! {
        static NEXT: Cell<u64> = const { Cell::new(0) };
    }
    let revision = match NEXT.get() {
        // This thread has no block yet, or has used it up.
        next if next.is_multiple_of(BLOCK) => NEXT_BLOCK.fetch_add(BLOCK, Relaxed),
        next => next,
    };
    NEXT.set(revision + 1);
    revision
}

impl<T> Deref for Watched<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T> DerefMut for Watched<T> {
    fn deref_mut(&mut self) -> &mut T {
        *self.revision.get_mut() = UNSEEN;
        &mut self.value
    }
}

impl<T> From<T> for Watched<T> {
    fn from(value: T) -> Self {
        Self::new(value)
    }
}

impl<T: FromIterator<I>, I> FromIterator<I> for Watched<T> {
    fn from_iter<Items: IntoIterator<Item = I>>(items: Items) -> Self {
        Self::new(items.into_iter().collect())
    }
}

impl<T: Clone> Clone for Watched<T> {
    fn clone(&self) -> Self {
        Self {
            value: self.value.clone(),
            revision: AtomicU64::new(self.revision.load(Relaxed)),
        }
    }
}

impl<T: PartialEq> PartialEq for Watched<T> {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

impl<T: Eq> Eq for Watched<T> {}

impl<T: PartialOrd> PartialOrd for Watched<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        self.value.partial_cmp(&other.value)
    }
}

impl<T: Ord> Ord for Watched<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.value.cmp(&other.value)
    }
}

impl<T: Hash> Hash for Watched<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.value.hash(state);
    }
}

impl<T: fmt::Debug> fmt::Debug for Watched<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

impl<T: Serialize> Serialize for Watched<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.value.serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Watched<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer).map(Self::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[expect(
        clippy::disallowed_methods,
        reason = "a copy of a run may continue on another thread"
    )]
    fn only_an_untouched_value_or_its_copy_keeps_a_revision() {
        let mut value = Watched::new(vec![1]);
        let (first, older) = (value.revision(), value.clone());
        assert_eq!((value.len(), value.revision(), older.revision()), (1, first, first));
        value.push(2);
        let second = value.revision();
        value = older;
        value.push(3);
        let elsewhere = std::thread::spawn(|| Watched::new(0).revision()).join().unwrap();
        let all = [
            UNSEEN,
            first,
            second,
            value.revision(),
            Watched::new(0).revision(),
            elsewhere,
        ];
        assert_eq!(std::collections::BTreeSet::from(all).len(), all.len(), "{all:?}");
    }

    #[test]
    fn the_revision_shows_nowhere() {
        let (seen, unseen) = (Watched::new(vec![1]), Watched::new(vec![1]));
        seen.revision();
        assert_eq!(seen, unseen);
        assert_eq!([format!("{seen:?}"), serde_json::to_string(&seen).unwrap()], ["[1]"; 2]);
    }
}
