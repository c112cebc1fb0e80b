//! Parsers for sets of seeds, durations, sizes and sampling rates on the command line.

pub use squall_base::quantity::{parse_duration as parse_time, parse_size};
use squall_base::seed::parse_seed;
use squall_search::sweep::Seeds;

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
    fn a_sample_is_one_in_n_all_or_off() {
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
