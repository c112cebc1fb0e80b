//! Stable sorts that are cheap to compile.
//!
//! The standard library's sorts are compiled anew, thousands of lines each, for every type of item and every closure.
//! These sort a list of keys or places instead, with code that all callers share, and then move the items. A plain
//! `sort_unstable` of integers, IDs, atoms or `(u64, u32)` is shared in the same way, and needs no help.
//!
//! The other crates of Squall use them too. They are no stable interface.

use std::cmp::Ordering;

/// The longest slice that is sorted by insertion, which allocates nothing.
const INSERTED_MAX: usize = 32;

/// Sorts `items` by `key`. The sort is compiled once for each type of key, so use `u64` or `(u64, u64)`.
pub fn by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    // Inserting also skips what is in order, as most lists of times are.
    let mut sorted = 1;
    while sorted < items.len() {
        let (mut place, own) = (sorted, key(&items[sorted]));
        while place > 0 && own < key(&items[place - 1]) {
            if items.len() > INSERTED_MAX {
                let mut keys = Vec::with_capacity(items.len());
                while keys.len() < items.len() {
                    keys.push((key(&items[keys.len()]), keys.len() as u32));
                }
                return arrange(items, order_keys(keys));
            }
            items.swap(place - 1, place);
            place -= 1;
        }
        sorted += 1;
    }
}

/// Sorts `items` by a key of any type, at the price of [`by`]. For lists that are short, or sorted once for a report.
pub fn by_any_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    by(items, &|one, other| key(one).cmp(&key(other)));
}

/// Sorts `items` in their own order, at the price of [`by`].
pub fn ascending<T: Ord>(items: &mut [T]) {
    by(items, &T::cmp);
}

/// Returns the different `items` in their order. Collecting them in a `BTreeSet` would compile a sort and a tree.
pub fn distinct<T: Ord>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut items: Vec<T> = items.collect();
    ascending(&mut items);
    items.dedup();
    items
}

/// Sorts `items` by `compare`, at the price of two indirect calls for each comparison.
pub fn by<T>(items: &mut [T], compare: &dyn Fn(&T, &T) -> Ordering) {
    let compare_places: &dyn Fn(usize, usize) -> Ordering = &|one, other| compare(&items[one], &items[other]);
    let order = order_places(items.len(), compare_places);
    arrange(items, order);
}

/// Returns the places of `keys` in the order of the keys, and of the places where keys are equal.
fn order_keys<K: Ord>(mut keys: Vec<(K, u32)>) -> Vec<u32> {
    assert!(u32::try_from(keys.len()).is_ok(), "a place fits in 32 bits");
    keys.sort_unstable();
    keys.iter().map(|(_, place)| *place).collect()
}

/// Returns the places below `count` in the order of `compare`, and in their own where it finds them equal.
///
/// `C` is always a `dyn`. As a generic, this is compiled again in an optimised crate, and shared by the others.
fn order_places<C: Fn(usize, usize) -> Ordering + ?Sized>(count: usize, compare: &C) -> Vec<u32> {
    let mut order: Vec<u32> = (0..u32::try_from(count).expect("a place fits in 32 bits")).collect();
    order.sort_by(|&one, &other| compare(one as usize, other as usize));
    order
}

/// Moves the item at `order[place]` to `place`, for every place.
fn arrange<T>(items: &mut [T], mut order: Vec<u32>) {
    for first in 0..order.len() {
        // Follow the cycle through `first`. A place that is done points to itself, so no cycle is followed twice.
        let mut place = first;
        loop {
            let from = std::mem::replace(&mut order[place], place as u32) as usize;
            if from == first {
                break;
            }
            items.swap(place, from);
            place = from;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn the_sorts_agree_with_the_standard_stable_sort(
            keys in prop::collection::vec(0..12u64, 0..3 * super::INSERTED_MAX),
            in_order in 0..3 * super::INSERTED_MAX,
        ) {
            let mut keys = keys;
            let in_order = in_order.min(keys.len());
            keys[..in_order].sort_unstable();
            let set = std::collections::BTreeSet::from_iter(&keys);
            prop_assert_eq!(super::distinct(keys.iter()), Vec::from_iter(set));
            let items: Vec<(u64, u32)> = keys.into_iter().zip(0..).collect();
            let [mut expected, mut by_key, mut by, mut any] = [(); 4].map(|()| items.clone());
            expected.sort_by_key(|item| item.0);
            super::by_key(&mut by_key, |item| item.0);
            super::by_any_key(&mut by, |item| item.0);
            super::ascending(&mut any);
            prop_assert_eq!(&by_key, &expected);
            prop_assert_eq!(&by, &expected);
            prop_assert_eq!(&any, &expected);
        }
    }
}
