//! Runs scenarios as property tests. Seeds come from `proptest`, which your crate needs as a dev-dependency.
//!
//! ```ignore
//! squall::check! {
//!     /// What must hold, whatever the network does.
//!     survives_partitions(MyRegister, "tests/partitions.toml", cases = 32)
//! }
//! ```
//!
//! A failure is shrunk and saved as a capsule in `capsules`, next to `Cargo.toml`. Later test runs replay the saved
//! capsules first, so commit them. The test prints the story of the shrunk run, and writes it and a page to
//! `capsules/stories`, which Git ignores. Stories need the default feature `cli`.
//!
//! The first four seeds, every tenth after them and any that fails are run again. If two runs differ, the test fails
//! with the first event that differs. `PROPTEST_CASES` overrides the number of seeds and `PROPTEST_RNG_SEED` their
//! choice. A run that stays in one event for 10 s of processor time fails the test: see [`Check::stuck_after`].

pub use squall_engine::check::Check;
#[doc(hidden)]
pub use squall_engine::{__define_check as define_check, check_seeds as check_seeds_plainly};

/// Returns a copy of `check` that tells the story of each failure. The engine alone cannot, so the macros differ from
/// its own in this call.
#[doc(hidden)]
pub fn add_stories(check: &Check) -> Check {
    #[cfg(feature = "cli")]
    return check.explained_by(squall_report::artifacts::explain_capsule);
    #[cfg(not(feature = "cli"))]
    check.clone()
}

/// Defines a test that runs random seeds of a scenario. See [`mod@crate::check`].
///
/// In `check! { name(System, "path.toml", cases = 32) }`, the path is relative to the crate's `Cargo.toml`. Without a
/// name, `check!(System, "path.toml", cases = 32);` defines a test called `squall_check`.
#[macro_export]
macro_rules! check {
    ($($test:tt)*) => {
        $crate::check::define_check! { $crate; $($test)* }
    };
}

/// Replays the saved capsules of a [`Check`], then runs `$cases` seeds drawn by `proptest`. Returns the first failure
/// as text, with its story. [`check!`] is built on this macro; use it directly in a handwritten test.
#[macro_export]
macro_rules! check_seeds {
    ($check:expr, $cases:expr) => {
        $crate::check::check_seeds_plainly!($crate::check::add_stories(&$check), $cases)
    };
}
