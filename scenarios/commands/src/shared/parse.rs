//! Parsers for sets of seeds, durations, sizes and sampling rates on the command line.

use squall_base::seed::parse_seed;
use squall_search::sweep::Seeds;
use std::time::Duration;

/// Parses a set of seeds: `A..B` (excluding `B`), `A+N` (`N` seeds starting at `A`), or a list `S,S,…`.
///
/// # Errors
/// Returns a message that explains the expected syntax.
pub(crate) fn parse_set(text: &str) -> Result<Seeds, String> {
    if let Some((first, end)) = text.split_once("..") {
        let (first, end) = (
            parse_seed(first)?,
            parse_seed(end.strip_prefix('=').map_or(Ok(end), |_| Err(EXCLUSIVE))?)?,
        );
        let count = end
            .checked_sub(first)
            .ok_or("the range ends before it begins; write the smaller seed first")?;
        return Ok(Seeds::Range { first, count });
    }
    if let Some((first, last)) = text.split_once('-')
        && let (Ok(first), Ok(last)) = (parse_seed(first), parse_seed(last))
        && let Some(end) = last.checked_add(1)
    {
        return Err(format!("write {first}..{end} for the seeds from {first} to {last}"));
    }
    if let Some((first, count)) = text.split_once('+') {
        let count =
            parse_seed(count).map_err(|_| "`+` must be followed by a number of seeds, as in 0x3f7+1000".to_owned())?;
        return Ok(Seeds::Range {
            first: parse_seed(first)?,
            count,
        });
    }
    let mut list: Vec<u64> = Vec::new();
    for seed in text.split(',') {
        let seed = parse_seed(seed.trim())?;
        if !list.contains(&seed) {
            list.push(seed);
        }
    }
    Ok(Seeds::List(list))
}

const EXCLUSIVE: &str = "a range of seeds is A..B and excludes B; write A..B or A+N";

/// Parses a duration such as `90s`, `500ms`, `10m` or `2h`.
///
/// # Errors
/// Returns a message that explains the expected syntax.
pub fn parse_time(text: &str) -> Result<Duration, String> {
    let wrong = || "write a whole number with its unit: 500ms, 60s, 10m, 2h".to_owned();
    let digits = text.find(|c: char| !c.is_ascii_digit()).ok_or_else(wrong)?;
    let (number, unit) = text.split_at(digits);
    let number: u64 = number.parse().map_err(|_| wrong())?;
    let unit = match unit {
        "ms" => 1,
        "s" => 1_000,
        "m" | "min" => 60_000,
        "h" => 3_600_000,
        _ => return Err(wrong()),
    };
    number.checked_mul(unit).map(Duration::from_millis).ok_or_else(wrong)
}

/// Parses a size in bytes with an optional unit, as in `512MiB`, `2GB` or `300k`.
///
/// # Errors
/// Returns a message that explains the expected syntax.
pub fn parse_size(text: &str) -> Result<u64, String> {
    let wrong = || "write a size as 512MiB, 5MB or 5000000".to_owned();
    let digits = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(digits);
    let number: u64 = number.parse().map_err(|_| wrong())?;
    let unit: u64 = match unit.trim_start().to_ascii_lowercase().as_str() {
        "" | "b" => 1,
        "k" | "kb" => 1_000,
        "m" | "mb" => 1_000_000,
        "g" | "gb" => 1_000_000_000,
        "kib" => 1 << 10,
        "mib" => 1 << 20,
        "gib" => 1 << 30,
        _ => return Err(wrong()),
    };
    number.checked_mul(unit).ok_or_else(wrong)
}

/// Parses the share of seeds to run twice: `1/N`, `all` (1) or `off` (0).
///
/// # Errors
/// Returns a message that explains the expected syntax.
pub(crate) fn parse_sample(text: &str) -> Result<u64, String> {
    let one_in = |text: &str| text.strip_prefix("1/")?.parse().ok().filter(|n| *n > 0);
    match text {
        "all" => Ok(1),
        "off" => Ok(0),
        _ => one_in(text).ok_or_else(|| "write 1/N for one seed in N, `all` or `off`".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use squall_base::seed::format_seed;

    #[test]
    fn a_size_is_in_bytes_or_has_a_unit() {
        let sizes = ["5000000", "1MB", "1 MiB", "2GiB", "300k"].map(parse_size);
        assert_eq!(sizes, [5_000_000, 1_000_000, 1 << 20, 2 << 30, 300_000].map(Ok));
        assert!(
            ["", "MB", "1.5MB", "-1", "1TB", "99999999999GiB"]
                .into_iter()
                .all(|text| parse_size(text).is_err())
        );
    }

    #[test]
    fn seeds_are_decimal_hexadecimal_or_the_first_16_digits_of_a_git_hash() {
        assert_eq!(parse_seed("1015"), Ok(1015));
        assert_eq!(parse_seed("1_015"), Ok(1015));
        assert_eq!(parse_seed("0x3F7"), Ok(1015));
        assert_eq!(parse_seed("0x0000_0000_0000_03f7"), Ok(1015));
        assert_eq!(parse_seed("18446744073709551615"), Ok(u64::MAX));
        assert_eq!(parse_seed("00000000000003f7aaaaaaaaaaaaaaaaaaaaaaaa"), Ok(1015));
        assert!(
            parse_seed("18446744073709551616")
                .unwrap_err()
                .starts_with("this is larger than any seed; write")
        );
        assert!(parse_seed("0x").unwrap_err().starts_with("a seed is missing"));
        assert!(parse_seed("-1").unwrap_err().starts_with("this is not a seed"));
        assert!(parse_seed("3f7").unwrap_err().starts_with("this is not a seed"));
        assert!(parse_seed("1..5").unwrap_err().contains("`sweep --seeds A..B`"));
        assert!(parse_set("5-8").unwrap_err().starts_with("write 5..9 "));
    }

    #[test]
    fn sets_are_ranges_counts_and_lists() {
        assert_eq!(parse_set("5..0x10"), Ok(Seeds::Range { first: 5, count: 11 }));
        assert_eq!(parse_set("5+3"), Ok(Seeds::Range { first: 5, count: 3 }));
        assert_eq!(parse_set("7, 0x8"), Ok(Seeds::List(vec![7, 8])));
        assert_eq!(parse_set("7"), Ok(Seeds::List(vec![7])));
        assert!(parse_set("5..=7").unwrap_err().contains("excludes B"));
        assert!(parse_set("7..5").unwrap_err().contains("ends before it begins"));
        assert!(parse_set("5+x").unwrap_err().contains("a number of seeds"));
        assert!(parse_set("1,,2").unwrap_err().starts_with("a seed is missing"));
    }

    #[test]
    fn times_and_samples() {
        assert_eq!(parse_time("60s"), Ok(Duration::from_secs(60)));
        assert_eq!(parse_time("2h"), Ok(Duration::from_secs(7200)));
        for wrong in [
            "60",
            "s",
            "",
            "1.5s",
            "5d",
            "99999999999999999999s",
            "9999999999999999h",
        ] {
            assert!(parse_time(wrong).is_err(), "{wrong}");
        }
        assert_eq!(
            (parse_sample("1/20"), parse_sample("all"), parse_sample("off")),
            (Ok(20), Ok(1), Ok(0))
        );
        for wrong in ["1/0", "2/20", "1/", "yes"] {
            assert!(parse_sample(wrong).is_err(), "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn what_is_shown_is_read_back(seed: u64) {
            prop_assert_eq!(parse_seed(&format_seed(seed)), Ok(seed));
        }

        #[test]
        fn no_text_panics(text in "\\PC{0,24}") {
            let _ = (parse_seed(&text), parse_set(&text), parse_time(&text), parse_sample(&text));
        }
    }
}
