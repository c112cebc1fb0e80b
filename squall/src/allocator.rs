//! The binary's allocator.

use mimalloc::{MiMalloc, sys};
use squall_tracer::ForkSafe;

/// How many addresses it reserves at a time. Its own default of 1 GiB would count against `ulimit -v` and
/// `--run-memory`.
const ARENA_KIB: std::ffi::c_long = 32 << 10;

#[global_allocator]
static ALLOCATOR: ForkSafe<MiMalloc> = ForkSafe {
    inner: MiMalloc,
    prepare: set_options,
};

fn set_options() {
    mimalloc::option_set(sys::mi_option_arena_reserve, ARENA_KIB);
    // Huge pages gain less than it costs to zero them, and to copy them after a fork. The crate's feature `no_thp`
    // would also take them from every program that Squall starts.
    mimalloc::option_set_enabled(sys::mi_option_allow_thp, false);
}
