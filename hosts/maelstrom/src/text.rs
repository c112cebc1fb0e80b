//! The phrases that this crate's error messages share.

use squall_base::plain;

/// How much of a guest's text is quoted.
pub(crate) const CHARS_SHOWN: usize = 200;

/// Makes a guest's text fit for one line of a report.
pub(crate) fn quote(text: &str) -> String {
    plain::shorten(&text.replace('\t', "    "), CHARS_SHOWN)
}

/// Writes parts per million as a percentage.
pub(crate) fn format_share(ppm: u64) -> String {
    let percent = format!("{}.{:04}", ppm / 10_000, ppm % 10_000);
    format!("{}%", percent.trim_end_matches('0').trim_end_matches('.'))
}
