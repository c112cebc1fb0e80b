//! The macros that define a test. They expand in the user's crate, so the engine itself does not depend on `proptest`.

/// Defines a test that runs random seeds of a scenario. See [`mod@crate::check`].
///
/// In `check! { name(System, "path.toml", cases = 32) }`, the path is relative to the crate's `Cargo.toml`. The crate
/// needs `proptest` as a dev-dependency.
#[macro_export]
macro_rules! check {
    ($($test:tt)*) => {
        $crate::__define_check! { $crate; $($test)* }
    };
}

/// The body of `check!`, here and in the facade. Each names itself: only the facade's `check_seeds!` tells stories.
#[doc(hidden)]
#[macro_export]
macro_rules! __define_check {
    ($package:ident; $(#[$attribute:meta])* $name:ident($system:expr, $file:expr, cases = $cases:expr)) => {
        $(#[$attribute])*
        #[test]
        fn $name() {
            let check = $crate::check::Check::new($system, env!("CARGO_MANIFEST_DIR"), $file);
            if let Err(failure) = check.run_test(&|| $package::check_seeds!(check, $cases)) {
                panic!("{failure}");
            }
        }
    };
    ($package:ident; $system:expr, $file:expr, cases = $cases:expr) => {
        $crate::__define_check! { $package; squall_check($system, $file, cases = $cases) }
    };
}

/// Replays the saved capsules of a [`Check`](crate::check::Check), then runs `$cases` seeds drawn by `proptest`.
/// Returns the first failure as text. [`check!`] is built on this macro; use it directly in a handwritten test.
#[macro_export]
macro_rules! check_seeds {
    ($check:expr, $cases:expr) => {{
        let check = &$check;
        check.kept().and_then(|()| {
            use ::proptest::strategy::Strategy;
            use ::proptest::test_runner::{Config, TestCaseError, TestError, TestRunner};
            // Shrink the capsule rather than the seed: a smaller seed does not give a smaller run.
            let seeds = ::proptest::arbitrary::any::<u64>().no_shrink();
            // Only proptest's default heeds the variable.
            let cases = match ::std::env::var_os("PROPTEST_CASES") {
                Some(_) => Config::default().cases,
                None => $cases,
            };
            let config = Config {
                failure_persistence: None,
                ..Config::with_cases(cases)
            };
            let holds = |seed| check.seed(seed).map_err(TestCaseError::fail);
            match TestRunner::new(config).run(&seeds, holds) {
                Ok(()) => check.conclude().map(|account| ::std::eprintln!("{account}")),
                Err(TestError::Fail(why, seed)) => Err(format!("seed {seed:#018x}: {why}\n{}", check.keep(seed))),
                Err(error) => Err(error.to_string()),
            }
        })
    }};
}
