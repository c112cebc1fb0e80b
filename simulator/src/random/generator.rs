//! ChaCha8, read a block at a time, so that a draw is a comparison and a load that can be inlined anywhere.

use super::Ratio;
use rand_chacha::{ChaCha8Core, ChaCha8Rng};
use rand_core::SeedableRng;
use rand_core::block::Generator as _;

const WORDS: usize = 32;

/// Yields the same numbers as `ChaCha8Rng::next_u64`.
#[derive(Clone, Debug)]
pub(crate) struct Generator {
    /// The halves of the words, the lower first.
    block: [u32; 2 * WORDS],
    next: usize,
    chacha: ChaCha8Core,
}

/// A word that has not been drawn yet.
#[derive(Clone, Copy)]
pub(crate) struct Word(u64);

impl Word {
    /// Returns what [`Generator::below`] would make of this word, or `None` if that might need another.
    #[inline(always)]
    pub fn below(self, bound: u64) -> Option<u64> {
        let product = u128::from(self.0) * u128::from(bound);
        (product as u64 >= bound).then_some((product >> 64) as u64)
    }

    /// Returns whether [`Generator::chance`] would draw only this word, and return false.
    #[inline(always)]
    pub fn misses(self, ratio: Ratio) -> bool {
        self.below(u64::from(Ratio::ONE.0))
            .is_some_and(|drawn| drawn >= u64::from(ratio.0))
    }
}

impl Generator {
    pub fn new(key: [u8; 32]) -> Self {
        Self {
            block: [0; 2 * WORDS],
            next: WORDS,
            chacha: ChaCha8Core::from_seed(key),
        }
    }

    /// Returns the key, and how many words have been drawn.
    pub fn position(&self) -> ([u8; 32], u128) {
        let library = ChaCha8Rng::from(self.chacha.clone());
        // The library counts halves of words, up to the end of the block that it has last generated.
        let unread = (WORDS - self.next) as u128;
        (library.get_seed(), library.get_word_pos() / 2 - unread)
    }

    #[inline(always)]
    pub fn next_u64(&mut self) -> u64 {
        let next = self.next;
        if next >= WORDS {
            return self.first_of_next_block();
        }
        self.next = next + 1;
        self.word(next)
    }

    /// Returns the next `N` words without drawing them, unless the block ends before that.
    #[inline(always)]
    pub fn peek<const N: usize>(&self) -> Option<[Word; N]> {
        (self.next <= WORDS - N).then(|| std::array::from_fn(|offset| Word(self.word(self.next + offset))))
    }

    /// Draws words that [`peek`](Self::peek) has returned.
    #[inline(always)]
    pub fn skip(&mut self, words: usize) {
        self.next += words;
    }

    #[inline(always)]
    fn word(&self, index: usize) -> u64 {
        u64::from(self.block[2 * index]) | u64::from(self.block[2 * index + 1]) << 32
    }

    /// See [`Stream::below`](super::Stream::below).
    #[inline(always)]
    pub fn below(&mut self, bound: u64) -> u64 {
        let product = u128::from(self.next_u64()) * u128::from(bound);
        if (product as u64) < bound {
            return self.below_unbiased(product, bound);
        }
        (product >> 64) as u64
    }

    /// Redraws while `product` is in the incomplete last stripe. Few draws come here, and pay for the division.
    #[cold]
    #[inline(never)]
    fn below_unbiased(&mut self, mut product: u128, bound: u64) -> u64 {
        let stripe = bound.wrapping_neg() % bound;
        while (product as u64) < stripe {
            product = u128::from(self.next_u64()) * u128::from(bound);
        }
        (product >> 64) as u64
    }

    /// See [`Stream::range`](super::Stream::range).
    #[inline(always)]
    pub fn range(&mut self, min: u64, max: u64) -> u64 {
        match (max - min).checked_add(1) {
            Some(width) => min + self.below(width),
            None => self.next_u64(),
        }
    }

    /// Returns true with probability `ratio`.
    #[inline(always)]
    pub fn chance(&mut self, ratio: Ratio) -> bool {
        self.below(u64::from(Ratio::ONE.0)) < u64::from(ratio.0)
    }

    #[cold]
    #[inline(never)]
    fn first_of_next_block(&mut self) -> u64 {
        self.chacha.generate(&mut self.block);
        self.next = 1;
        self.word(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand_core::Rng;

    #[test]
    fn the_numbers_are_those_of_the_library_across_blocks() {
        let mut ours = Generator::new([7; 32]);
        let mut library = ChaCha8Rng::from_seed([7; 32]);
        for _ in 0..3 * WORDS {
            assert_eq!(ours.next_u64(), library.next_u64());
        }
    }

    #[test]
    fn the_position_counts_the_words_across_blocks() {
        let mut generator = Generator::new([7; 32]);
        for words in 0..3 * WORDS as u128 {
            assert_eq!(generator.position(), ([7; 32], words));
            generator.next_u64();
        }
    }
}
