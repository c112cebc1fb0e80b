//! What the value of an unknown field is like, and what it says if it is English.
//!
//! Words open readings that the data alone would not, as when every write of a file has timed out.
//! A flag is read as its name, so `"timed_out": true` is `"timed out"`.

use xxhash_rust::xxh3::xxh3_64;

use super::form::{is_zero, word};
use super::grammar::parse_flag;
use super::name::separate_words;
use crate::formats::edn::Form;
use crate::formats::words;

/// The kind of a value. A text with words of several tones has the last of them, or is [`Tone::Mixed`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Tone {
    /// Missing, null or empty.
    Absent,
    True,
    Zero,
    False,
    /// Any other integer.
    Number,
    /// A fraction or a list.
    Measure,
    /// Text with digits, as identifiers have.
    Label,
    /// Any other text that says none of the following.
    Word,
    Success,
    /// Only in a name: the operation took effect.
    Effect,
    /// The operation had a condition or a lifetime, or was of another kind.
    Terms,
    /// A flag of success is false.
    NoSuccess,
    /// There was an error, before or after the operation took effect.
    Failure,
    /// The operation was undone, or never begun.
    Void,
    /// The system answered no.
    Denial,
    /// No answer came.
    Timeout,
    /// Some words rule out an effect, and others say that no answer came.
    Mixed,
}

impl Tone {
    /// Returns the tone of an error that has parts of both tones.
    #[must_use]
    pub fn and(self, other: Tone) -> Tone {
        match (self.min(other), self.max(other)) {
            (Tone::Void | Tone::Denial, Tone::Timeout) => Tone::Mixed,
            (_, last) => last,
        }
    }

    /// Returns the tone of `value` in a field whose name has the tone `name`, and a number that identifies the value.
    pub fn of_field(name: Tone, value: &Form<'_>) -> (Tone, i64) {
        let (tone, number) = Tone::of_value(value);
        let is_set = tone == Tone::True || (tone, number) == (Tone::Number, 1);
        let tone = match (name, tone) {
            (Tone::Effect, Tone::False | Tone::Zero) => Tone::Void,
            (Tone::Effect, _) if is_set => Tone::Success,
            (Tone::Success, Tone::False | Tone::Zero) => Tone::NoSuccess,
            (_, Tone::False | Tone::Zero) if name > Tone::Success => Tone::Success,
            _ if is_set && name >= Tone::Success => name,
            (Tone::Failure | Tone::Terms, Tone::Number | Tone::Measure | Tone::Label | Tone::Word) => name,
            // As in `"dryRun": "All"`.
            (Tone::Void, Tone::Word) => Tone::Failure,
            _ => tone,
        };
        (tone, number)
    }

    pub fn of_value(value: &Form<'_>) -> (Tone, i64) {
        let text = match value {
            Form::Boolean(true) => return (Tone::True, 1),
            Form::Boolean(false) => return (Tone::False, 0),
            Form::Integer(0) => return (Tone::Zero, 0),
            Form::Integer(number) => return (Tone::Number, *number),
            _ if is_zero(value) => return (Tone::Absent, 0),
            // A data frame writes 1 as `1.0` in a column that has nulls.
            Form::Other(text) => match text.strip_suffix(".0") {
                Some(whole) => whole,
                None => return (Tone::Measure, identify(text)),
            },
            Form::Text(_) | Form::Keyword(_) => word(value).unwrap_or_default(),
            // Clojure's errors begin with their kind, as in `[:timeout "n1"]`.
            Form::Sequence(items) | Form::Set(items) => {
                let (tone, number) = Tone::of_value(&items[0]);
                if !tone.is_adverse() {
                    return (Tone::Measure, number);
                }
                let is_mixed = items.iter().any(|item| tone.and(Tone::of_value(item).0) == Tone::Mixed);
                return (if is_mixed { Tone::Mixed } else { tone }, number);
            }
            // An error may be an object, with its kind in a code or a message.
            Form::Map(entries) => {
                let tones = entries.iter().map(|(_, inner)| Tone::of_value(inner));
                return tones
                    .filter(|(tone, _)| tone.is_adverse())
                    .reduce(|one, other| (one.0.and(other.0), one.max(other).1))
                    .unwrap_or((Tone::Measure, 0));
            }
            _ => return (Tone::Measure, 0),
        };
        if let Ok(number) = text.parse() {
            return Tone::of_value(&Form::Integer(number));
        }
        if text == "-" || words::NULLS.iter().any(|null| text.eq_ignore_ascii_case(null)) {
            return (Tone::Absent, 0);
        }
        // A fraction or a duration may have a unit, as in "1.5ms" and "5s".
        let amount = text.trim_end_matches(char::is_alphabetic);
        let is_duration = words::DURATION_SUFFIXES.contains(&text[amount.len()..]);
        if amount != text && (amount.contains('.') || is_duration) && amount.trim().parse::<f64>().is_ok() {
            return (Tone::Measure, identify(text));
        }
        let tone = Tone::of_text(text);
        match (tone == Tone::Word).then(|| parse_flag(value)).flatten() {
            Some(flag) => Tone::of_value(&Form::Boolean(flag)),
            // A request that is "accepted" may still be waiting.
            None if text.eq_ignore_ascii_case("accepted") => (Tone::Word, identify(text)),
            None if tone == Tone::Effect => (Tone::Success, identify(text)),
            None => (tone, identify(text)),
        }
    }

    pub fn of_text(text: &str) -> Tone {
        let has_digits = text.bytes().any(|byte| byte.is_ascii_digit());
        let mut tone = if has_digits { Tone::Label } else { Tone::Word };
        let mut previous = "";
        let words = separate_words(text);
        let is_sentence = words.split_whitespace().nth(3).is_some();
        let mut rest = words.split_whitespace().peekable();
        while let Some(word) = rest.next() {
            let next = rest.peek().copied().unwrap_or_default();
            tone = tone.and(match (previous, word) {
                pair if words::is_success_pair(pair) => return Tone::Success,
                // The "abort" of `AbortError` says nothing by itself.
                _ if words::is_timeout_pair((word, next)) => Tone::Timeout,
                (_, "such") if next == "host" => Tone::Void,
                // In "Empty reply from server" or "the node is busy", these are not about the key.
                _ if words::WEAK_DENIALS.contains(word) && is_sentence && !names_object(&words) => Tone::Failure,
                // "Leader not found" is not about the key either.
                pair if words::is_denial_pair(pair) && names_route(&words) && !names_object(&words) => Tone::Failure,
                pair if words::is_denial_pair(pair) => Tone::Denial,
                pair if words::is_timeout_pair(pair) => Tone::Timeout,
                pair if words::is_void_pair(pair) => Tone::Void,
                ("not", _) => Tone::Failure,
                _ => Tone::of_word(word),
            });
            previous = word;
        }
        tone
    }

    fn of_word(word: &str) -> Tone {
        match word {
            _ if words::SUCCESSES.contains(word) => Tone::Success,
            _ if words::EFFECTS.contains(word) => Tone::Effect,
            _ if words::LIFETIMES.contains(word) => Tone::Terms,
            _ if words::TERMS.contains(word) => Tone::Terms,
            _ if words::FAILURES.contains(word) => Tone::Failure,
            _ if words::VOIDS.contains(word) => Tone::Void,
            _ if words::DENIALS.contains(word) => Tone::Denial,
            _ if words::TIMEOUTS.contains(word) => Tone::Timeout,
            _ => Tone::Absent,
        }
    }

    /// Returns what `number` says as a status of HTTP, if it is one.
    pub fn of_status(number: i64) -> Option<Tone> {
        match number {
            200 | 201 | 204 => Some(Tone::Success),
            304 | 404 | 409 | 412 | 423 => Some(Tone::Denial),
            // 202 only promises to do the work, and clients write 0 or -1 where no status came.
            -1 | 0 | 202 | 408 | 499 | 504 => Some(Tone::Timeout),
            // These turn a request away before it is looked at.
            401 | 403 | 429 => Some(Tone::Void),
            301..=308 | 400..=431 | 500..=511 => Some(Tone::Failure),
            _ => None,
        }
    }

    /// Returns whether the tone says that an operation did not simply succeed.
    pub fn is_adverse(self) -> bool {
        self >= Tone::NoSuccess
    }
}

fn names_object(words: &str) -> bool {
    words.split(' ').any(|word| words::OBJECTS.contains(word))
}

/// Returns whether what is missing is on the way to the key. In "not found on replica", it is the key itself.
fn names_route(words: &str) -> bool {
    let mut pairs = words.split_whitespace().zip(words.split_whitespace().skip(1));
    pairs.any(|pair| matches!(pair, (noun, "not") | ("such", noun) if words::ROUTES.contains(noun)))
}

/// Returns whether `name` says where an operation was served, how often it was tried or how long it took.
///
/// No data can say that: replicas that lose each other's writes look exactly like separate tables that work.
pub fn is_circumstance(name: &str) -> bool {
    // The last noun says what a field is: `conn_id` is a connection, and `conn_lost` is not.
    let words = separate_words(name);
    let mut words = words.split_whitespace().rev();
    let noun = words.find(|word| !words::CIRCUMSTANCE_SUFFIXES.contains(word));
    noun.is_some_and(|noun| words::CIRCUMSTANCES.contains(noun))
}

/// Returns whether `text` can only name a machine, as `n1`, `10.0.0.7` and `db.local:5432` do.
pub fn is_host(text: &str) -> bool {
    let host = text.split_once("://").map_or(text, |(_, host)| host);
    let has_port = host.rsplit_once(':').is_some_and(|(name, port)| {
        port.len() > 3 && port.parse::<u16>().is_ok() && (name.contains('.') || name == "localhost")
    });
    let is_numbered = find_numbered_kind(host).is_some_and(|kind| words::HOST_PREFIXES.contains(kind));
    has_port || is_numbered || host.parse::<std::net::IpAddr>().is_ok()
}

/// Returns whether `text` may name a machine, as `replica-b` does too.
pub(crate) fn is_address(text: &str) -> bool {
    is_host(text) || find_numbered_kind(text).is_some_and(is_circumstance)
}

/// Returns the `replica` of `replica-b` or `replica12`.
fn find_numbered_kind(name: &str) -> Option<&str> {
    let kind = name.split(|letter: char| !letter.is_ascii_alphabetic()).next()?;
    (1..=3).contains(&(name.len() - kind.len())).then_some(kind)
}

/// Returns whether every word of `name` is about how an operation ended.
pub fn is_outcome(name: &str) -> bool {
    let words = separate_words(name);
    // Neither word of these says so alone.
    if words::OUTCOME_PHRASES.contains(&words) {
        return true;
    }
    let mut words = words
        .split_whitespace()
        .filter(|word| !words::OUTCOME_FILLERS.contains(word))
        .peekable();
    words.peek().is_some()
        && words.all(|word| {
            let tone = Tone::of_word(word);
            tone >= Tone::Success && tone != Tone::Terms || words::OUTCOMES.contains(word)
        })
}

/// Returns a number that stands for `text`.
pub fn identify(text: &str) -> i64 {
    (xxh3_64(text.as_bytes()) >> 1) as i64
}
