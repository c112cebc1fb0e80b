//! Words that rule out most texts, because looking for them is far cheaper than matching a pattern.

use memchr::memmem::Finder;

/// The searches for some words. Preparing one costs more than running it over a packet.
pub(super) struct Clues(Vec<Finder<'static>>);

impl Clues {
    pub(super) fn new(words: &[&'static str]) -> Self {
        Self(words.iter().copied().map(Finder::new).collect())
    }

    /// Returns whether the text has any of the words.
    pub(super) fn occur_in(&self, text: &[u8]) -> bool {
        self.0.iter().any(|word| word.find(text).is_some())
    }
}
