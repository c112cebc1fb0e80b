//! The one grammar of durations and sizes, in scenario files and on the command line: digits, an optional fraction,
//! optional spaces, and a unit. All arithmetic is in integers. Bounds and ranges are left to the callers.

use std::time::Duration;

const SECOND: i128 = 1_000_000_000;

/// The units of a duration, in nanoseconds.
pub const DURATION_UNITS: &[(&str, i128)] = &[
    ("ns", 1),
    ("us", 1_000),
    // The micro sign and the Greek letter look alike, and keyboards differ in which they give.
    ("\u{b5}s", 1_000),
    ("\u{3bc}s", 1_000),
    ("ms", 1_000_000),
    ("s", SECOND),
    ("m", 60 * SECOND),
    ("min", 60 * SECOND),
    ("h", 3_600 * SECOND),
];

/// The units of a size, in bytes.
pub const SIZE_UNITS: &[(&str, i128)] = &[
    ("B", 1),
    ("k", 1_000),
    ("K", 1_000),
    ("kB", 1_000),
    ("KB", 1_000),
    ("Ki", 1 << 10),
    ("KiB", 1 << 10),
    ("M", 1_000_000),
    ("MB", 1_000_000),
    ("Mi", 1 << 20),
    ("MiB", 1 << 20),
    ("G", 1_000_000_000),
    ("GB", 1_000_000_000),
    ("Gi", 1 << 30),
    ("GiB", 1 << 30),
    ("T", 1_000_000_000_000),
    ("TB", 1_000_000_000_000),
    ("Ti", 1 << 40),
    ("TiB", 1 << 40),
];

/// The largest quantity, in its smallest unit: as many milliseconds as a `u64` counts.
const MAGNITUDE_MAX: i128 = u64::MAX as i128 * 1_000_000;

/// How many digits of a fraction are used. So many, times the largest unit, fit an `i128`.
const FRACTION_DIGITS_MAX: usize = 18;

/// Why a text is not a quantity.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Flaw<'a> {
    /// There are no digits where the number should be.
    NoNumber,
    /// The number has no unit.
    NoUnit,
    /// This is not a unit of the quantity.
    UnknownUnit(&'a str),
    /// The value is not a whole number of the smallest unit. This is the value, rounded toward zero.
    TooFine(i128),
    /// The value is beyond any bound.
    TooLarge,
}

/// Returns what the unit `name` stands for among `units`.
pub fn find_unit(units: &[(&str, i128)], name: &str) -> Option<i128> {
    units.iter().find(|(unit, _)| *unit == name).map(|(_, scale)| *scale)
}

/// Reads a quantity, which may be negative, in its smallest unit. `scale_of` gives each unit as a multiple of that
/// one, and is asked for `""` if the number is bare.
///
/// # Errors
/// Returns the first flaw of the text.
pub fn parse(text: &str, scale_of: impl Fn(&str) -> Option<i128>) -> Result<i128, Flaw<'_>> {
    let text = text.trim();
    let (sign, unsigned) = match text.strip_prefix('-') {
        Some(unsigned) => (-1, unsigned),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    };
    let end = unsigned.find(|c: char| !c.is_ascii_digit() && c != '.');
    let (number, unit) = unsigned.split_at(end.unwrap_or(unsigned.len()));
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    if whole.is_empty() || fraction.is_empty() || fraction.contains('.') {
        return Err(Flaw::NoNumber);
    }
    let unit = unit.trim_start();
    let scale = scale_of(unit).ok_or(if unit.is_empty() {
        Flaw::NoUnit
    } else {
        Flaw::UnknownUnit(unit)
    })?;
    let fraction = fraction.trim_end_matches('0');
    let (used, unused) = fraction.split_at(fraction.len().min(FRACTION_DIGITS_MAX));
    let (parts, tens) = used.bytes().fold((0, 1), |(parts, tens), digit| {
        (parts * 10 + i128::from(digit - b'0') * scale, tens * 10)
    });
    let magnitude = whole
        .parse::<i128>()
        .ok()
        .and_then(|whole| whole.checked_mul(scale)?.checked_add(parts / tens))
        .filter(|magnitude| *magnitude <= MAGNITUDE_MAX)
        .ok_or(Flaw::TooLarge)?;
    if parts % tens != 0 || !unused.is_empty() {
        return Err(Flaw::TooFine(sign * magnitude));
    }
    Ok(sign * magnitude)
}

/// Parses a duration such as `90s`, `1.5 s`, `250µs`, `10min` or `2h`.
///
/// # Errors
/// Returns a message that explains the expected syntax.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    parse_duration_or_bare(text, None)
}

/// Like [`parse_duration`], for an option whose bare numbers count seconds.
///
/// # Errors
/// Returns a message that explains the expected syntax.
pub fn parse_duration_or_seconds(text: &str) -> Result<Duration, String> {
    // Any number of seconds that a `u64` counts is valid, though no unit reaches that far.
    let whole = text.parse().map(Duration::from_secs);
    whole.or_else(|_| parse_duration_or_bare(text, Some(SECOND)))
}

fn parse_duration_or_bare(text: &str, bare: Option<i128>) -> Result<Duration, String> {
    const SYNTAX: &str = "write a number with its unit (ns, us, ms, s, m or min, h), as in 500ms, 60s, 1.5h";
    let scale_of = |unit: &str| {
        if unit.is_empty() {
            bare
        } else {
            find_unit(DURATION_UNITS, unit)
        }
    };
    let nanoseconds = parse(text, scale_of).map_err(|flaw| match flaw {
        Flaw::NoNumber | Flaw::NoUnit | Flaw::UnknownUnit(_) => SYNTAX,
        Flaw::TooFine(_) => "a duration is a whole number of nanoseconds: leave out the last digits",
        Flaw::TooLarge => "this is longer than any duration: write a shorter one",
    })?;
    let nanoseconds = u128::try_from(nanoseconds).map_err(|_| "a duration cannot be negative: leave out the minus")?;
    Ok(Duration::from_nanos_u128(nanoseconds))
}

/// Parses a size such as `512MiB`, `1.5GiB`, `2G` or `5000000`. A bare number counts bytes, a unit without `i` is a
/// power of 1,000, and letter case does not matter. A fraction of a byte is dropped.
///
/// # Errors
/// Returns a message that explains the expected syntax.
pub fn parse_size(text: &str) -> Result<u64, String> {
    let scale_of = |name: &str| {
        let found = SIZE_UNITS.iter().find(|(unit, _)| unit.eq_ignore_ascii_case(name));
        found.map(|(_, scale)| *scale).or(name.is_empty().then_some(1))
    };
    let bytes = match parse(text, scale_of) {
        Ok(bytes) | Err(Flaw::TooFine(bytes)) => u64::try_from(bytes).ok(),
        Err(_) => None,
    };
    bytes.ok_or_else(|| "write a size as 512MiB, 1.5GiB, 5MB or 5000000".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_is_exact_in_every_spelling() {
        for text in [
            "90s",
            "1.5m",
            "1.5 min",
            " 0.025h ",
            "90000ms",
            "90000000\u{b5}s",
            "90000000\u{a0}\u{3bc}s",
        ] {
            assert_eq!(parse_duration(text), Ok(Duration::from_secs(90)), "{text}");
        }
        assert_eq!(parse_duration("0.000000001s"), Ok(Duration::from_nanos(1)));
        assert_eq!(
            parse_duration("18446744073709551615ms"),
            Ok(Duration::from_millis(u64::MAX))
        );
        for wrong in [
            "60",
            "s",
            "",
            "5d",
            "-1s",
            "0.5ns",
            "1,5s",
            "1.s",
            "99999999999999999999s",
        ] {
            assert!(parse_duration(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_bare_number_counts_seconds_only_where_asked() {
        let parsed = ["2", "+2", "2.0", "2000ms"].map(parse_duration_or_seconds);
        assert_eq!(parsed, [2; 4].map(|seconds| Ok(Duration::from_secs(seconds))));
        assert_eq!(
            parse_duration_or_seconds("18446744073709551615"),
            Ok(Duration::from_secs(u64::MAX))
        );
    }

    #[test]
    fn a_size_is_in_bytes_or_has_a_unit() {
        let sizes = ["5000000", "1mb", "1 MiB", "1.5GiB", "2G", "300k", "1.1Ki"].map(parse_size);
        assert_eq!(
            sizes,
            [5_000_000, 1_000_000, 1 << 20, 3 << 29, 2_000_000_000, 300_000, 1_126].map(Ok)
        );
        for wrong in ["", "MB", "-1", "1PB", "99999999999GiB"] {
            assert!(parse_size(wrong).is_err(), "{wrong}");
        }
    }
}
