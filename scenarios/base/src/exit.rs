//! Exit codes that are not verdicts. Those are in `FailureKind::exit_code`.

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

/// Ctrl-C; other signals have codes of their own.
pub const INTERRUPTED: u8 = 130;
