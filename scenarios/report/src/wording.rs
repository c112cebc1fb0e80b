//! Finds what no message should hold: Rust's `Debug` output, a node that is not called `n3`, an absurd number.
//!
//! The tests of each system apply this to the failures of its planted bugs. It knows shapes, not grammar.

use crate::explanation;
use simulator::internal::trace::format::Trace;
use simulator::trace::format::TraceHeader;
use squall_base::text::layout::Layout;
use squall_run::run::{RunOptions, guarded};
use squall_run::system::PlantedBug;
use squall_scenario::scenario::Scenario;

/// Decimal numbers from this length on are a saturated sum, a raw hash or a time in nanoseconds.
const DIGITS_ABSURD: usize = 10;

/// The same for a story, which quotes the system's messages. Their identifiers may pack a count above 32 bits.
const DIGITS_ABSURD_IN_STORY: usize = 13;

/// How the largest integers begin, in whatever unit they are shown.
const SATURATED: [&str; 3] = ["1844674407", "9223372036", "4294967295"];

/// Runs a failing seed, and returns each flaw of its message, its details and its story, with the words around it.
///
/// # Panics
/// Panics if the run passes.
pub fn find_flaws_of_run(scenario: &Scenario, seed: u64, bug: Option<&'static PlantedBug>) -> Vec<String> {
    let options = RunOptions {
        bug,
        trace: true,
        ..RunOptions::default()
    };
    let mut report = guarded(scenario, seed, options);
    let trace = Trace {
        header: TraceHeader::new(
            squall_base::TOOL,
            &scenario.name,
            seed,
            report.draw.nodes,
            report.draw.clients,
        ),
        footer: report.trace_footer(),
        events: std::mem::take(&mut report.trace),
    };
    let Some(failure) = report.failure else {
        panic!("seed {seed} of `{}` passes", scenario.name);
    };
    let mut story = squeeze(
        &explanation::Parts::of_trace(&trace, None, &str::to_owned, Layout::PLAIN).to_plain_text(Layout::PLAIN),
    );
    // A source names invariants as their specifications spell them.
    for property in checker::properties::PROPERTIES {
        story = story.replace(property.source, "");
    }
    let mut flaws = find_flaws(&format!("{} {}", failure.message, failure.details));
    let of_story = scan(&story, DIGITS_ABSURD_IN_STORY);
    flaws.extend(of_story.iter().map(|flaw| format!("in the story, {flaw}")));
    flaws
}

/// Returns each flaw of a text, with the words around it.
pub fn find_flaws(text: &str) -> Vec<String> {
    scan(text, DIGITS_ABSURD)
}

fn scan(text: &str, digits_absurd: usize) -> Vec<String> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let flaw_at = |at: usize| {
        let flaw = judge(words[at], words.get(at + 1).copied().unwrap_or_default(), digits_absurd)?;
        let around = words[at.saturating_sub(4)..words.len().min(at + 5)].join(" ");
        Some(format!("{flaw} in `{around}`"))
    };
    (0..words.len()).filter_map(flaw_at).collect()
}

fn squeeze(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns what is wrong with a word, given the next one.
fn judge(word: &str, next: &str, digits_absurd: usize) -> Option<&'static str> {
    let names = || word.split(|c: char| !c.is_alphanumeric());
    let is_capitalised = |name: &str| name.starts_with(char::is_uppercase);
    let is_camel_case = |name: &str| {
        let has_hump = name.as_bytes().windows(3).any(|three| {
            three[0].is_ascii_lowercase() && three[1].is_ascii_uppercase() && three[2].is_ascii_lowercase()
        });
        is_capitalised(name) && has_hump
    };
    let ends_in_name = |text: &str| {
        text.rsplit(|c: char| !c.is_alphanumeric())
            .next()
            .is_some_and(is_capitalised)
    };
    let is_tuple = word.match_indices('(').any(|(at, _)| ends_in_name(&word[..at]));
    let is_struct = ends_in_name(word) && next == "{";
    let is_flag = word == "=" && (next.starts_with("true") || next.starts_with("false"));
    let is_assertion = word == "`left" && next.ends_with('=');
    if is_tuple || is_struct || is_flag || is_assertion || word.contains("..=") {
        return Some("Debug output");
    }
    if names().any(is_camel_case) || names().any(|name| name == "None") && next != "of" {
        return Some("a name from the code");
    }
    let noun = word.trim_start_matches(|c: char| !c.is_alphabetic());
    if (noun.eq_ignore_ascii_case("node") || noun.eq_ignore_ascii_case("server")) && next.starts_with(char::is_numeric)
    {
        return Some("a node that is not called nN");
    }
    let plain = word.replace(',', "");
    // The digits of a fraction may be many, and those of a hash follow `0x` or have letters among them.
    let wholes = plain.split(|c: char| !c.is_alphanumeric() && c != '.');
    let mut wholes = wholes.filter_map(|number| number.split('.').next());
    let is_absurd = |number: &str| {
        let digits = number.trim_end_matches(['n', 'u', 'm', 's']);
        let is_large = digits.len() >= digits_absurd || SATURATED.iter().any(|start| digits.starts_with(start));
        is_large && digits.bytes().all(|digit| digit.is_ascii_digit()) || number == "n65535"
    };
    wholes.any(is_absurd).then_some("an absurd number")
}

#[cfg(test)]
mod tests {
    use super::find_flaws;

    #[test]
    fn each_kind_of_flaw_is_found_and_english_is_left_alone() {
        let flawed = [
            "restarts with Disk { last: 3 }",
            "answers Some(Refused(reason))",
            "answers None.",
            "sends in ProbeSent",
            "ends in 5..=9",
            "has fenced = true, and",
            "assertion `left == right` failed",
            "(node\n  3 leads)",
            "until 18446744073709.551 ms",
            "for 18,446,744,073s",
            "votes for n65535",
        ];
        for text in flawed {
            assert!(!find_flaws(text).is_empty(), "{text}");
        }
        let sound = "None of its seeds: n3 (the leader) has 4 MiB and the hash 0x1234567890123456 at 6.836668971234 s";
        assert_eq!(find_flaws(sound), [""; 0]);
    }
}
