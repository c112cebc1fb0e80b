//! A set of secrets, which are found in a text by their values.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The fewest bytes of a secret. Shorter texts occur by chance.
const BYTES_MIN: usize = 6;
/// Any part of a secret that is this long is masked, since a packet or a line may end in the middle of one.
pub(super) const PART_BYTES: usize = 12;

#[derive(Clone, Default)]
pub(super) struct KnownSecrets {
    /// Each short secret, and each part of a longer one, with what is shown in its place.
    parts: BTreeMap<Vec<u8>, Arc<str>>,
    /// The lengths that those have.
    lengths: BTreeSet<usize>,
}

impl KnownSecrets {
    /// Adds a secret, and the forms in which programs commonly pass it on.
    pub(super) fn add(&mut self, secret: &str, mask: &str) {
        if secret.len() < BYTES_MIN {
            return;
        }
        let mask = Arc::from(mask);
        self.add_parts(secret, &mask);
        // A program that prints JSON or a quoted text escapes it.
        self.add_parts(&secret.replace('\\', r"\\").replace('"', "\\\""), &mask);
        // Base64 encodes three bytes at a time, so the secret has three forms, depending on what precedes it.
        for preceding in 0..3 {
            let bytes = [&[0; 2][..preceding], secret.as_bytes()].concat();
            let encoded = STANDARD_NO_PAD.encode(&bytes);
            // Leave out the letters that share their six bits with a neighbouring byte.
            self.add_parts(&encoded[(preceding * 8).div_ceil(6)..bytes.len() * 8 / 6], &mask);
        }
    }

    fn add_parts(&mut self, form: &str, mask: &Arc<str>) {
        let length = form.len().min(PART_BYTES);
        self.lengths.insert(length);
        for part in form.as_bytes().windows(length) {
            self.parts.entry(part.to_vec()).or_insert_with(|| Arc::clone(mask));
        }
    }

    /// Returns the length of the longest part that `bytes` begin with, and its mask.
    fn find_part(&self, bytes: &[u8]) -> Option<(usize, &str)> {
        let mut lengths = self.lengths.iter().rev();
        lengths.find_map(|&length| Some((length, &**self.parts.get(bytes.get(..length)?)?)))
    }
}

/// Masks the first `bytes` of a text, and leaves out the rest. A secret that is cut there is masked too. If two sets
/// have a secret, the first names it.
pub(super) fn mask_start<'a>(sets: &[&KnownSecrets], text: &'a str, bytes: usize) -> Cow<'a, str> {
    if sets.iter().all(|set| set.parts.is_empty()) {
        return Cow::Borrowed(&text[..bytes]);
    }
    let mut masked = String::new();
    // The text before this is dealt with: it was copied, or is behind a mask.
    let mut done = 0;
    for start in 0..bytes {
        let Some((length, mask)) = sets.iter().find_map(|set| set.find_part(&text.as_bytes()[start..])) else {
            continue;
        };
        // The parts of one secret overlap, and share a mask.
        if start >= done {
            masked += &text[done..text.floor_char_boundary(start)];
            masked += mask;
        }
        done = done.max(text.ceil_char_boundary(start + length));
    }
    Cow::Owned(masked + &text[done.min(bytes)..bytes])
}
