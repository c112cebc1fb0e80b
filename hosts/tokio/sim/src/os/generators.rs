//! Seeds the random generators of libraries that do not ask the operating system.

use ahash::random_state::{RandomSource, set_random_source};
use futures_util::FutureExt;
use futures_util::future::ready;
use std::cell::Cell;
use std::sync::Once;

/// From how many places in its sequence the generator of `futures::select!` may start.
const SELECT_STARTS: u64 = 128;

thread_local! {
    /// What ahash gets for the next map of this thread.
    static AHASH_SEED: Cell<usize> = const { Cell::new(0) };
}

struct AhashSeeds;

impl RandomSource for AhashSeeds {
    fn gen_hasher_seed(&self) -> usize {
        AHASH_SEED.replace(AHASH_SEED.get().wrapping_add(1))
    }
}

/// Seeds them for the calling thread.
pub(crate) fn seed_thread(seed: u64) {
    // It would take the number of the calling thread, which depends on all earlier runs.
    fastrand::seed(seed);

    // It would take an address on the heap. This fails if the program has made such a map before its first run.
    static AHASH: Once = Once::new();
    AHASH.call_once(|| _ = set_random_source(AhashSeeds));
    AHASH_SEED.set(seed as usize);

    // This generator has the same sequence in every run, and cannot be set. But each choice moves it on by one.
    for _ in 0..seed % SELECT_STARTS {
        choose_a_branch().now_or_never();
    }
}

async fn choose_a_branch() {
    futures_util::select! { () = ready(()) => {}, () = ready(()) => {} }
}
