//! The options of programs, which a build has with or without the feature `programs`.
//!
//! This test is given the path of a binary, so that it can check either build without being compiled again.

use super::{calls, help, require_of};
use std::path::Path;

#[test]
#[ignore = "needs python3, and SQUALL_BINARY to name a binary of Squall"]
fn the_released_options_of_programs_are_there() {
    let binary = std::env::var_os("SQUALL_BINARY").expect("SQUALL_BINARY names a binary of Squall");
    require_of(Path::new(&binary), "programs.txt", |binary| {
        let mut facts = help::observe(binary, &[]);
        facts.0.extend(calls::observe(binary, "program-calls.txt").0);
        facts
    });
}
