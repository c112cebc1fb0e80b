//! Exit codes, and the headline of each. Those of violations are in `FailureKind::exit_code`.

/// Everything passed.
pub const PASSED: u8 = 0;

/// An error that was not caused by the input, such as a failed write.
pub const TROUBLE: u8 = 1;

/// The command line is invalid.
pub const USAGE: u8 = 2;

/// A file cannot be read or created, or its content is invalid.
pub const BAD_FILE: u8 = 3;

/// Nothing was selected to run.
pub const NOTHING: u8 = 4;

/// An expected failure was not reproduced.
pub const NOT_REPRODUCED: u8 = 97;

/// Nothing failed, but that proves too little.
pub const INCONCLUSIVE: u8 = 98;

/// Ctrl-C; other signals have codes of their own.
pub const INTERRUPTED: u8 = 130;

/// The name under which the footer of a trace has the exit code of its run. The footer cannot grow a field, so this
/// is among its counts.
pub const IN_TRACE: &str = "exit-code";

/// Returns the word that heads a verdict with this exit code.
pub fn headline(code: u8) -> &'static str {
    match code {
        PASSED => "PASS",
        // A run ends with `BAD_FILE` if its cluster has not booted.
        INCONCLUSIVE | BAD_FILE => "INCONCLUSIVE",
        128.. => "INTERRUPTED",
        _ => "FAIL",
    }
}
