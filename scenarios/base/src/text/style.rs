//! The colours of text output. Whoever prints the text removes them if they are not wanted.

pub use anstream::adapter::strip_str;
pub use anstyle::Style;

use anstyle::AnsiColor;

/// The style for passes.
pub const GOOD: Style = AnsiColor::Green.on_default().bold();

/// The style for failures.
pub const BAD: Style = AnsiColor::Red.on_default().bold();

/// The style for warnings.
pub const CAUTION: Style = AnsiColor::Yellow.on_default().bold();

/// The style for secondary text.
pub const DIM: Style = Style::new().dimmed();
