//! The parts of a failure's signature, and which signatures stand for which.
//!
//! A signature goes from the general to the particular, as in `keeps-running/stops/redis/bad-file-format`. So each of
//! its beginnings names a family of failures.

/// The most bytes of a line's words that a signature shows.
const WORDS_BYTES_MAX: usize = 48;
/// Dates are no part of what a line says. "May" is an ordinary word too, but seldom the only difference of two lines.
const OF_DATES: [&str; 21] = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec", "mon", "tue", "wed", "thu",
    "fri", "sat", "sun", "utc", "gmt",
];

/// Returns whether `family` is `signature`, or some of its first parts.
pub fn covers(family: &str, signature: &str) -> bool {
    let rest = signature.strip_prefix(family);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Returns whether an entry of `expect.known` accepts a signature. It may leave out the line, which any edit can move.
pub fn accepts(entry: &str, signature: &str) -> bool {
    let parts = signature.split('/').map(|part| match part.rsplit_once(':') {
        Some((file, line)) if line.parse::<u32>().is_ok() => file,
        _ => part,
    });
    covers(entry, signature) || covers(entry, &parts.collect::<Vec<&str>>().join("/"))
}

/// Returns whether a release would have given the signature `stored` to a failure that has `current` today.
///
/// The signatures of a system file in be3b190 ended before the name of the process.
pub fn was_once(stored: &str, current: &str) -> bool {
    const REFINED: [&str; 5] = ["keeps-running/", "test/", "assertion/", "must-not-happen/", "panic/"];
    // Today's signature of a fatal signal may be the beginning of another's.
    let is_of_today = stored.starts_with("keeps-running/") && stored.matches('/').count() > 1;
    if REFINED.iter().any(|family| stored.starts_with(family)) && !is_of_today && covers(stored, current) {
        return true;
    }
    // That release saw only how a process ended, if a sanitizer, Node.js, Erlang or a signal's handler said why.
    let is_of_process = current.matches('/').count() >= 2 && !current.rsplit('/').next().is_some_and(has_line);
    let is_crash = current.starts_with("sanitizer/")
        || is_of_process && (current.starts_with("panic/") || current.starts_with("keeps-running/dies/"));
    matches!(stored, "keeps-running/stops" | "keeps-running/dies") && is_crash
}

fn has_line(place: &str) -> bool {
    place.contains(':')
}

/// Returns what a line says as one part of a signature, or `None` if it has no word.
///
/// Lines that differ only in numbers, times and IDs, or in the length of a list of those, have the same result.
pub fn summarize(line: &str) -> Option<String> {
    let mut words: Vec<String> = Vec::new();
    for field in line.split_whitespace().filter(|field| !is_temporary_file(field)) {
        // A time or a process ID may have letters in it, as in `7:M`.
        let is_stamp = field.trim_start_matches(['[', '(']).starts_with(char::is_numeric);
        let has_number = field.contains(char::is_numeric);
        let parts = field.split(|it: char| !it.is_alphanumeric()).filter_map(remove_number);
        for word in parts.map(str::to_lowercase) {
            // Now and then a group of a UUID has no digit.
            let is_of_id = has_number && word.len() % 4 == 0 && word.chars().all(|it| it.is_ascii_hexdigit());
            let is_noise = OF_DATES.contains(&word.as_str()) || is_stamp && word.len() == 1 || is_of_id;
            if !is_noise && !words.contains(&word) {
                words.push(word);
            }
        }
    }
    let all = words.join("-");
    if all.len() <= WORDS_BYTES_MAX {
        return Some(all).filter(|all| !all.is_empty());
    }
    // Lines often begin alike, so the words that are cut off must count too.
    let start = &all[..all.floor_char_boundary(WORDS_BYTES_MAX)];
    let start = start.rsplit_once('-').map_or(start, |(whole_words, _)| whole_words);
    Some(format!("{start}-{:06x}", hash(&all) >> 8))
}

/// Their names are drawn at random, and may have only letters.
fn is_temporary_file(field: &str) -> bool {
    field.contains("/tmp") || field.contains(".tmp")
}

/// Returns `order` for `order17`, and `None` for a number, a quantity, a node such as `n0`, or a hexadecimal ID.
fn remove_number(word: &str) -> Option<&str> {
    let stem = word.trim_end_matches(char::is_numeric);
    let is_id = stem.len() < word.len() && (stem.len() < 3 || stem.chars().all(|it| it.is_ascii_hexdigit()));
    (!stem.is_empty() && !is_id && !stem.contains(char::is_numeric)).then_some(stem)
}

/// FNV-1a. Users write signatures into their files, so this must never change.
fn hash(text: &str) -> u32 {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    text.bytes().fold(0x811c_9dc5, step)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_family_ends_at_a_slash() {
        assert!(covers("test/audit", "test/audit") && covers("test/audit", "test/audit/hang"));
        assert!(!covers("test/audit", "test/audit-2/hang") && !covers("panic/a.py:1", "panic/a.py:12/web"));
    }

    #[test]
    fn an_entry_may_leave_out_the_line() {
        assert!(accepts("panic/a.py/web/no-key", "panic/a.py:12/web/no-key"));
        assert!(!accepts("panic/a.py:1/web", "panic/a.py:12/web") && !accepts("panic/a.py/db", "panic/a.py:12/web"));
    }

    #[test]
    fn a_released_signature_stands_for_its_refinements_only() {
        assert!(was_once("panic/a.py:1", "panic/a.py:1/web"));
        assert!(was_once("keeps-running/stops", "panic/app.js:2/web"));
        assert!(was_once("keeps-running/stops", "sanitizer/segv/a.c:3/web"));
        assert!(!was_once("keeps-running/stops", "panic/src/main.rs:3"));
        assert!(!was_once("keeps-running/stops/db/full", "panic/app.js:2/db"));
        assert!(!was_once("keeps-running/dies", "keeps-running/stops/db/full"));
    }

    #[test]
    fn lines_differ_only_by_their_words() {
        let lines = [
            "7:M 01 Jan 2027 00:00:01.354 # n0 lost [job-1] of order17 at 0x7fe3 after 12ms",
            "9:S 02 Feb 2027 10:00:01.001 # n2 lost [job-4, job-5] of order3 at 0xab10 after 3s",
        ];
        for line in lines {
            assert_eq!(summarize(line).unwrap(), "lost-job-of-order-at-after");
        }
        assert_eq!(summarize("12 / 7 5f0e9a31-bcbc-4e1d /tmp/tmpqzkwv"), None);
        let long = "the quick brown fox jumps over one lazy dog and then it";
        assert_eq!(
            summarize(&format!("{long} sleeps")).unwrap()[..44],
            *"the-quick-brown-fox-jumps-over-one-lazy-dog-"
        );
        assert_ne!(summarize(&format!("{long} sleeps")), summarize(&format!("{long} eats")));
    }
}
