//! The names and words by which recorders say that an operation failed.

use super::outliers::Look;
use super::{Dialect, Problem, is_zero, word};
use crate::history::formats::edn::Form;
use crate::history::formats::options::plain_name;

/// Fields that report a failure by being set, fields that do so by being true, and fields that do so by being false.
pub(super) const ERRORS: &str = "error err errors exception error-code error-message errno failure";
const FAILED: &str = "failed fail timeout timed-out timedout aborted unknown indeterminate cancelled canceled";
const SUCCEEDED: &str = "ok success succeeded committed acked acknowledged applied swapped completed";

/// Values of a field such as `status`.
const GOOD_WORDS: &str = "ok success succeeded successful done committed completed complete acked true";
const BAD_WORDS: &str = "fail failed failure err error timeout timed-out info unknown aborted indeterminate full \
                         rejected refused denied unavailable";

pub(super) fn is_among(name: &str, list: &str) -> bool {
    list.split(' ').any(|listed| listed == name)
}

/// Spells a name as the lists do: `statusCode` and `Status_Code?` become `status-code`.
pub(super) fn spell(name: &str) -> String {
    let mut words = String::new();
    for letter in name.trim_end_matches('?').chars() {
        if letter.is_ascii_uppercase() && words.ends_with(|last: char| last.is_ascii_lowercase()) {
            words.push('-');
        }
        words.push(letter);
    }
    plain_name(&words)
}

fn is_word(value: &Form<'_>, list: &str) -> bool {
    word(value).is_some_and(|word| word.len() < 32 && is_among(&spell(word), list))
}

pub(super) fn look_at(value: &Form<'_>) -> Look {
    match value {
        Form::Boolean(true) => Look::True,
        Form::Boolean(false) => Look::False,
        Form::Integer(200..=299) => Look::Fine,
        _ if is_zero(value) || is_word(value, GOOD_WORDS) => Look::Fine,
        _ => Look::Other,
    }
}

/// Returns whether an answer is a word for failure, or an object with a field that reports one.
pub(in crate::history) fn is_failure(value: &Form<'_>) -> bool {
    let reports =
        |(name, value): &(Form<'_>, Form<'_>)| word(name).is_some_and(|name| reports_failure(name, value, false));
    is_word(value, BAD_WORDS) || matches!(value, Form::Map(entries) if entries.iter().any(reports))
}

/// Returns whether a field says that an operation did not end as its record says. `is_refused` is whether the record
/// gives the answer `false`.
pub(in crate::history) fn reports_failure(name: &str, value: &Form<'_>, is_refused: bool) -> bool {
    match (&*spell(name), value) {
        ("status" | "outcome" | "status-code", Form::Integer(_) | Form::Boolean(_)) => {
            !matches!(look_at(value), Look::Fine | Look::True)
        }
        ("status" | "outcome" | "result" | "response" | "state" | "type", _) => is_failure(value),
        // A Kafka consumer may skip records of a key that was taken from it.
        ("rebalance-log", _) => !is_zero(value),
        (name, _) if is_among(name, ERRORS) => !is_zero(value) && !is_word(value, "none ok <nil>"),
        (name, _) if is_among(name, FAILED) => *value == Form::Boolean(true),
        (name, Form::Boolean(false) | Form::Integer(0)) => is_among(name, SUCCEEDED) && !is_refused,
        _ => false,
    }
}

pub(super) fn describe_failure(name: &str, dialect: Dialect) -> Problem {
    let remedy = match dialect {
        Dialect::Operations => {
            "set `return` to null where the outcome is unknown, and leave out what certainly had no effect"
        }
        Dialect::Events => "give an operation the type :info if its outcome is unknown, and :fail if it had no effect",
    };
    let is_answer = dialect == Dialect::Operations && is_among(&spell(name), SUCCEEDED);
    let rename = if is_answer {
        format!("`--field ok={name}` or ")
    } else {
        String::new()
    };
    Problem::whole(format!(
        "the unknown field `{name}` may say that this operation did not end as recorded, which would change the \
         verdict; {remedy}, or give {rename}`--ignore-field {name}`"
    ))
}
