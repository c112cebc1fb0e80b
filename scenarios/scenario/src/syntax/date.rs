//! A date in UTC, with or without a time of day.

use crate::syntax::document::{TomlNode, TomlValue};
use crate::syntax::error::{ReadError, Result, shown};
use crate::syntax::value;
use chrono::{Datelike as _, NaiveDate, NaiveDateTime};
use std::ops::RangeInclusive;

/// A signed count of nanoseconds since 1970 ends in 2262, and a run may last for years.
const YEARS: RangeInclusive<i32> = 1970..=2200;

/// Returns the seconds since 1970 of `2027-03-01` or `2027-03-01T12:00:00Z`, and `None` for any other form.
pub(crate) fn parse(text: &str) -> Option<u64> {
    let moment = match text.strip_suffix('Z') {
        Some(in_utc) => NaiveDateTime::parse_from_str(in_utc, "%FT%T").ok()?,
        None => NaiveDate::parse_from_str(text, "%F").ok()?.into(),
    };
    YEARS
        .contains(&moment.year())
        .then(|| moment.and_utc().timestamp().unsigned_abs())
}

/// Reads a date, which may be in quotes or a date of TOML. Returns it as it was written.
pub(crate) fn read<'d>(node: &'d TomlNode, path: &str) -> Result<&'d str> {
    let text = match &node.value {
        TomlValue::Unsupported("date", text) => text.as_str(),
        _ => value::text(node, path, "\"2027-03-01\"")?,
    };
    if parse(text).is_none() {
        let what = format!(
            "`{path}` is \"{}\", which is no date from {} to {}",
            shown(text),
            YEARS.start(),
            YEARS.end()
        );
        let remedy = "write a day such as \"2027-03-01\", or a time in UTC such as \"2027-03-01T12:00:00Z\"";
        return Err(ReadError::unfit(node.mark, what, remedy));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::parse;

    /// The numbers are those of `date -u -d DATE +%s`.
    #[test]
    fn a_date_is_its_seconds_since_1970() {
        assert_eq!(parse("1970-01-01"), Some(0));
        assert_eq!(parse("2000-02-29"), Some(951_782_400));
        assert_eq!(parse("2025-01-01"), Some(1_735_689_600));
        assert_eq!(parse("2038-01-19T03:14:07Z"), Some(2_147_483_647));
        assert_eq!(parse("2100-03-01"), Some(4_107_542_400));
    }

    #[test]
    fn what_is_no_date_is_refused() {
        for day in [
            "",
            "today",
            "1969-12-31",
            "2201-01-01",
            "2100-02-29",
            "2027-13-01",
            "2027-01-00",
        ] {
            assert_eq!(parse(day), None, "{day}");
        }
        for time in ["24:00:00Z", "12:00Z", "12:00:00", "12:00:00+01:00"] {
            assert_eq!(parse(&format!("2027-01-01T{time}")), None, "{time}");
        }
    }
}
