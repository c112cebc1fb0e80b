//! The planted bugs, and how long it took to find each.

pub mod catalogue;
pub mod chart;
pub mod comparison;
pub mod measurement;

use squall_base::text::grouped;
use squall_search::bugs::Quantile;

/// Formats a quantile, which may be only a lower bound.
fn format_quantile(quantile: Option<Quantile>, show: impl Fn(u64) -> String) -> String {
    match quantile {
        None => "–".to_owned(),
        Some(Quantile::Exactly(value)) => show(value),
        Some(Quantile::MoreThan(value)) => format!(">{}", show(value)),
    }
}

/// Formats microseconds as seconds with two decimals.
fn seconds(us: u64) -> String {
    let hundredths = us.div_ceil(10_000);
    format!("{}.{:02}", grouped(hundredths / 100), hundredths % 100)
}
