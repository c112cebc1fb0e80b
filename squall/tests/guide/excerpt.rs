//! Compares the excerpt that a page shows with a command's whole output, and makes a new excerpt if the two differ.

use regex_lite::Regex;
use std::ops::Range;
use std::sync::LazyLock;

/// Returns whether `shown` is `printed`, but for line breaks and for what a line with only `…` leaves out.
pub(super) fn is_shown_as(printed: &str, shown: &str) -> bool {
    // Line wrapping may depend on a timing in the line. Lines break between its items, so the masks still fit.
    let join_words = |text: &str| -> String { text.split_whitespace().flat_map(|word| [word, " "]).collect() };
    let pattern: String = shown
        .lines()
        .map(|line| match line {
            "…" => "(.+ )".to_owned(),
            _ => regex_lite::escape(&join_words(line)),
        })
        .collect();
    let pattern = Regex::new(&format!("^{pattern}$")).expect("a valid pattern");
    pattern.is_match(&join_words(printed))
}

/// Replaces each number, with its unit of time. Those of a real server depend on the installed packages.
pub(super) fn mask_numbers(text: &str) -> String {
    const PATTERN: &str = r"\b(0x[0-9a-f]+|\d+([.,]\d+)*(\s*(ns|µs|ms|s|min)\b)?)";
    static NUMBER: LazyLock<Regex> = LazyLock::new(|| Regex::new(PATTERN).expect("a valid pattern"));
    NUMBER.replace_all(text, "0").into_owned()
}

/// Cuts `printed` as `shown` is cut: each part between two `…` becomes the lines that are most like it.
pub(super) fn cut_like(printed: &str, shown: &str) -> String {
    let shown: Vec<&str> = shown.lines().collect();
    if !shown.contains(&"…") {
        return printed.to_owned();
    }
    let lines: Vec<&str> = printed.lines().collect();
    let mut rest = &lines[..];
    let mut excerpt = Vec::new();
    for part in shown.split(|line| *line == "…").filter(|part| !part.is_empty()) {
        let Some(found) = find_most_alike(rest, part) else {
            // With the whole output, the page's author can choose again.
            return printed.to_owned();
        };
        if found.start > 0 {
            excerpt.push("…");
        }
        excerpt.extend(&rest[found.clone()]);
        rest = &rest[found.end..];
    }
    if !rest.is_empty() {
        excerpt.push("…");
    }
    excerpt.join("\n") + "\n"
}

/// Returns the first of the ranges of `lines` that are most like `part`, if at least half of their words agree.
fn find_most_alike(lines: &[&str], part: &[&str]) -> Option<Range<usize>> {
    let wanted = mask_numbers(&part.join("\n"));
    let masked: Vec<String> = lines.iter().map(|line| mask_numbers(line)).collect();
    let mut best = None;
    let mut best_percent = 49;
    for start in 0..masked.len() {
        // A blank line would come for free.
        if masked[start].is_empty() {
            continue;
        }
        for end in start + 1..=masked.len().min(start + 2 * part.len() + 1) {
            let percent = compare_words(&masked[start..end].join(" "), &wanted);
            if percent > best_percent {
                best = Some(start..end);
                best_percent = percent;
            }
        }
    }
    best
}

/// Returns how many of the words of both texts have a partner in the other, in percent.
fn compare_words(one: &str, other: &str) -> usize {
    let mut unpaired: Vec<&str> = other.split_whitespace().collect();
    let total = unpaired.len() + one.split_whitespace().count();
    let mut pairs = 0;
    for word in one.split_whitespace() {
        if let Some(index) = unpaired.iter().position(|it| *it == word) {
            unpaired.swap_remove(index);
            pairs += 1;
        }
    }
    200 * pairs / total.max(1)
}

#[test]
fn only_a_line_of_dots_leaves_output_out() {
    let printed = "a b\nc\nd e\n";
    for shown in ["a\nb c d e\n", "a b\n…\n", "…\nc\n…\n"] {
        assert!(is_shown_as(printed, shown), "{shown}");
    }
    for shown in ["", "a b\n", "a …\n", "…\nc\n", "…\nd\n…\nc\n…\n", "…\na b\n…\n"] {
        assert!(!is_shown_as(printed, shown), "{shown}");
    }
}

#[test]
fn the_numbers_of_a_real_server_may_differ_but_not_its_words() {
    let shown = mask_numbers("0.5 s  #3  c0  adds 801 in 4.0 ms\n");
    assert!(is_shown_as(
        &mask_numbers("12.25 s #17 c0 adds 1,400 in 1.2 s\n"),
        &shown
    ));
    assert!(!is_shown_as(&mask_numbers("0.5 s #3 c0 reads 801 in 4.0 ms\n"), &shown));
}

#[test]
fn a_new_excerpt_has_the_lines_that_replace_the_old_ones() {
    let shown = "FAIL at 1 s\n…\n2 s n0 crashes and loses a write\n…\n";
    let printed = "FAIL at 3 s\nnoise\n\n4 s redis (n0) crashes and\n  loses a write\nmore noise\n";
    let excerpt = cut_like(printed, shown);
    assert_eq!(
        excerpt,
        "FAIL at 3 s\n…\n4 s redis (n0) crashes and\n  loses a write\n…\n"
    );
    assert!(is_shown_as(printed, &excerpt));
    assert_eq!(cut_like("PASS\nall is well\n", shown), "PASS\nall is well\n");
}
