//! Seeds as text.

/// The number of hexadecimal digits in a git hash.
const GIT_HASH_DIGITS: usize = 40;

/// Formats a seed in its canonical form.
pub fn format_seed(seed: u64) -> String {
    format!("{seed:#018x}")
}

/// Parses a seed: decimal, hexadecimal with `0x` (both allow `_` separators), or a 40-digit git hash whose first 16
/// digits are the seed.
///
/// # Errors
/// Returns a message that explains the expected syntax.
pub fn parse_seed(text: &str) -> Result<u64, String> {
    let wrong = |what: &str| {
        format!(
            "{what}; write a decimal number (1015), a hexadecimal one (0x3f7, 0x0000_03f7), or a git hash of 40 hexadecimal \
             digits; a seed has 64 bits"
        )
    };
    if text.contains("..") {
        return Err("expected one seed, not a range; `sweep --seeds A..B` runs many".to_owned());
    }
    let is_hash = text.len() == GIT_HASH_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_hash {
        return Ok(u64::from_str_radix(&text[..16], 16).expect("16 hexadecimal digits"));
    }
    let (digits, radix) = match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
        Some(digits) => (digits, 16),
        None => (text, 10),
    };
    let digits = digits.replace('_', "");
    if digits.is_empty() {
        return Err(wrong("a seed is missing"));
    }
    if !digits.chars().all(|digit| digit.is_digit(radix)) {
        return Err(wrong("this is not a seed"));
    }
    u64::from_str_radix(&digits, radix).map_err(|_| wrong("this is larger than any seed"))
}
