//! What CPython draws as it starts, so that a test can be [preloaded](squall_linux::Kernel::preload_job) in the boot.
//!
//! Importing its modules often takes a test in Python longer than all its work. The runs of one boot then share its
//! hash seed, as they share that of the servers. But each run seeds the module `random` anew, since tests draw their
//! workload from it. Other runtimes are not preloaded, because their generators are not known here.

use squall_linux::{Command, EarlyDraws};
use std::num::Wrapping;

/// The 32-bit words in the state of a Mersenne Twister. CPython seeds it with as many.
const WORDS: usize = 624;

static OF_CPYTHON: EarlyDraws = EarlyDraws {
    // The key with which glibc's `malloc` detects a double free, and the hash seed.
    shared: &[8, 24],
    seed_len: 4 * WORDS,
    derive_state: seed_twister,
    derive_exports: list_integers,
};

/// Returns the early draws of a command's program, if that is Python.
pub(crate) fn find_early_draws(command: &Command) -> Option<&'static EarlyDraws> {
    let program = command.words.first()?.rsplit('/').next()?;
    let name = program.trim_end_matches(|it: char| it.is_ascii_digit() || it == '.' || it == '-');
    matches!(name, "python" | "pytest").then_some(&OF_CPYTHON)
}

/// Returns the state of MT19937 after `init_by_array`, for a key of [`WORDS`] words.
fn seed_twister(seed: &[u8]) -> Vec<u8> {
    let mut state = [Wrapping(19_650_218_u32); WORDS];
    let scramble = |word: Wrapping<u32>, factor: u32| (word ^ (word >> 30)) * Wrapping(factor);
    for place in 1..WORDS {
        state[place] = scramble(state[place - 1], 1_812_433_253) + Wrapping(place as u32);
    }
    let (key, _) = seed.as_chunks();
    // The first pass mixes the key in, and the second spreads it. Both go round the words after the first.
    for (step, place) in (1..WORDS).cycle().take(2 * WORDS - 1).enumerate() {
        let before = state[place - 1];
        state[place] = match key.get(step) {
            Some(word) => {
                (state[place] ^ scramble(before, 1_664_525))
                    + Wrapping(u32::from_le_bytes(*word))
                    + Wrapping(step as u32)
            }
            None => (state[place] ^ scramble(before, 1_566_083_941)) - Wrapping(place as u32),
        };
        if place == WORDS - 1 {
            state[0] = state[place];
        }
    }
    state[0] = Wrapping(1 << 31);
    state.iter().flat_map(|word| word.0.to_le_bytes()).collect()
}

/// Returns the digits of a few of the integers that `random.getstate()` makes of a state's words.
fn list_integers(state: &[u8]) -> Vec<Vec<u8>> {
    // A digit has 30 bits, in four bytes. Only an integer of two digits is too long to occur by chance.
    const BASE: u32 = 1 << 30;
    // The first word is the same for all seeds.
    let words = state.as_chunks().0.iter().skip(1).map(|word| u32::from_le_bytes(*word));
    let chosen = words.filter(|word| *word >= BASE).step_by(WORDS / 4);
    Vec::from_iter(chosen.map(|word| [word % BASE, word / BASE].map(u32::to_le_bytes).concat()))
}
