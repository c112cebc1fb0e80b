//! Lists what one CBOR document has and another lacks. Whether that matters is for `unread` to say.

use super::items::Item;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use ciborium_ll::Header;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// The other document lacks the field.
    Missing,
    /// It has another text or float there. No other value can be misread without an error.
    Changed,
}

pub(super) struct Difference<'a> {
    pub(super) kind: Kind,
    /// The nearest key that is a text.
    pub(super) name: &'a str,
    pub(super) value: Item<'a>,
}

pub(super) fn list<'a>(ours: &'a [u8], theirs: &[u8]) -> Vec<Difference<'a>> {
    let mut found = Vec::new();
    compare("", Item::root(ours), Item::root(theirs), &mut found);
    found
}

fn compare<'a>(name: &'a str, ours: Item<'a>, theirs: Item<'_>, found: &mut Vec<Difference<'a>>) {
    if ours.bytes == theirs.bytes {
        return;
    }
    match (ours.header(), theirs.header()) {
        (Header::Map(_), Header::Map(_)) => compare_maps(name, ours, theirs, found),
        (Header::Array(_), Header::Array(_)) => {
            // A hash set comes back in another order, so equal elements are set aside wherever they are.
            for (our, their) in list_unmatched(ours, theirs).zip(list_unmatched(theirs, ours)) {
                compare(name, our, their, found);
            }
        }
        (Header::Text(_) | Header::Float(_), _) if ours.digest() != theirs.digest() => found.push(Difference {
            kind: Kind::Changed,
            name,
            value: ours,
        }),
        _ => {}
    }
}

fn compare_maps<'a>(name: &'a str, ours: Item<'a>, theirs: Item<'_>, found: &mut Vec<Difference<'a>>) {
    let theirs: BTreeMap<u64, Item<'_>> = theirs.entries().map(|(key, value)| (key.digest(), value)).collect();
    for (key, value) in ours.entries() {
        let name = key.text().unwrap_or(name);
        match theirs.get(&key.digest()) {
            Some(their) => compare(name, value, *their, found),
            None => found.push(Difference {
                kind: Kind::Missing,
                name,
                value,
            }),
        }
    }
}

/// Returns the elements of `array` for which `other` has no equal one.
fn list_unmatched<'a>(array: Item<'a>, other: Item<'_>) -> impl Iterator<Item = Item<'a>> {
    let mut counts: BTreeMap<u64, usize> = BTreeMap::new();
    for element in other.children() {
        *counts.entry(element.digest()).or_default() += 1;
    }
    array
        .children()
        .filter(move |element| match counts.get_mut(&element.digest()) {
            Some(count @ 1..) => {
                *count -= 1;
                false
            }
            _ => true,
        })
}
