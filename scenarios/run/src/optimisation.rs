//! Notices a build without optimisation, in which every command and test is slow for no visible reason.

use std::sync::atomic::{AtomicBool, Ordering};

/// Whether this crate was optimised. The run loop is compiled in the system's crate, whose level cannot be seen.
const IS_OPTIMISED: bool = !matches!(env!("SQUALL_OPT_LEVEL").as_bytes(), b"0");

/// The variable that silences the advice.
const SILENCE: &str = "SQUALL_UNOPTIMISED";

const ADVICE: &str = "\
note: Squall was built without optimisation, so runs take about ten times as long. Add this to the
      Cargo.toml at the root of your workspace, or set SQUALL_UNOPTIMISED=ok:

      [profile.dev]
      opt-level = 2
      lto = \"off\"

      [profile.dev.package.\"*\"]
      codegen-units = 1
      incremental = false
";

/// Returns the advice for an unoptimised build, at most once in a process.
pub fn take_advice() -> Option<&'static str> {
    static IS_GIVEN: AtomicBool = AtomicBool::new(false);
    let is_silenced = std::env::var_os(SILENCE).is_some_and(|value| !value.is_empty());
    (!IS_OPTIMISED && !is_silenced && !IS_GIVEN.swap(true, Ordering::Relaxed)).then_some(ADVICE)
}
