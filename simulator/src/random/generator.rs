//! ChaCha8, read a block at a time, so that a draw is a comparison and a load that can be inlined anywhere.

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};

const WORDS: usize = 32;

/// Yields the same numbers as `ChaCha8Rng::next_u64`.
#[derive(Clone, Debug)]
pub(super) struct Generator {
    block: [[u8; 8]; WORDS],
    next: usize,
    chacha: ChaCha8Rng,
}

impl Generator {
    pub fn new(key: [u8; 32]) -> Self {
        Self {
            block: [[0; 8]; WORDS],
            next: WORDS,
            chacha: ChaCha8Rng::from_seed(key),
        }
    }

    #[inline(always)]
    pub fn next_u64(&mut self) -> u64 {
        let Some(word) = self.block.get(self.next) else {
            return self.first_of_next_block();
        };
        self.next += 1;
        u64::from_le_bytes(*word)
    }

    #[cold]
    #[inline(never)]
    fn first_of_next_block(&mut self) -> u64 {
        self.chacha.fill_bytes(self.block.as_flattened_mut());
        self.next = 1;
        u64::from_le_bytes(self.block[0])
    }
}
