//! A request as the system file has it, and how the values of an operation get into its texts.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

#[derive(Debug, Default)]
pub(crate) struct Request {
    /// Its dotted path in the system file, and that of its URL.
    pub key: String,
    pub url_key: String,
    pub url: String,
    /// A command of Redis, SQL, or the method and the path of HTTP.
    pub send: String,
    pub headers: Vec<(String, String)>,
    pub body: Option<String>,
    /// A JSON pointer, in which `*` stands for all items.
    pub pointer: Option<String>,
    /// Whether values are sent and received in Base64.
    pub is_base64: bool,
    pub refused: Answers,
    pub missing: Answers,
    pub mismatch: Answers,
}

impl Request {
    /// Returns the texts in which names and values are replaced.
    pub(crate) fn list_texts(&self) -> impl Iterator<Item = &str> {
        let headers = self.headers.iter().map(|(_, value)| value);
        headers.chain([&self.send]).chain(&self.body).map(String::as_str)
    }

    /// Returns whether it sends the value with this name.
    pub(crate) fn has_value(&self, name: &str) -> bool {
        self.list_texts().any(|text| find_placeholder(text, &[name]).is_some())
    }

    /// Puts the values into one of its texts. `quote` gets all that comes before a value, and spells that value.
    pub(super) fn fill(&self, text: &str, filling: &Filling<'_>, quote: impl Fn(&str, &Value) -> String) -> String {
        let mut filled = String::new();
        let mut rest = text;
        // A value is never searched for braces, so it stays data.
        while let Some((start, name)) = find_placeholder(rest, filling.values) {
            filled += &(filling.fill_names)(&rest[..start]);
            let value = &filling.body[name];
            filled += &if self.is_base64 {
                quote(&filled, &STANDARD.encode(spell(value)).into())
            } else {
                quote(&filled, value)
            };
            rest = &rest[start + name.len() + "{}".len()..];
        }
        filled + &(filling.fill_names)(rest)
    }
}

/// What stands for the names in braces in one attempt.
pub(crate) struct Filling<'a> {
    /// The body of the workload's request, and the names of its values.
    pub body: &'a Value,
    pub values: &'a [&'a str],
    /// Replaces `{node}` and the other names that commands have too.
    pub fill_names: &'a dyn Fn(&str) -> String,
}

/// Returns a value without quotes.
pub(super) fn spell(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns the offset and the name of the first `{name}`.
fn find_placeholder<'n>(text: &str, names: &[&'n str]) -> Option<(usize, &'n str)> {
    text.match_indices('{').find_map(|(start, _)| {
        let (word, _) = text[start + 1..].split_once('}')?;
        Some((start, *names.iter().find(|name| **name == word)?))
    })
}

/// The answers that the user has given a meaning. Each is the first words of an answer, and `*` stands for any text.
///
/// A regular expression would invite wrong verdicts: `0` would match `10`, and `404` a value of 404.
#[derive(Debug, Default)]
pub(crate) struct Answers(pub Vec<String>);

impl Answers {
    pub(super) fn contains(&self, answer: &str) -> bool {
        self.0.iter().any(|listed| begins_with(answer, listed))
    }
}

fn begins_with(answer: &str, listed: &str) -> bool {
    let is_end =
        |listed: &str, rest: &str| !listed.ends_with(char::is_alphanumeric) || !rest.starts_with(char::is_alphanumeric);
    let Some((first, others)) = listed.split_once('*') else {
        return answer.strip_prefix(listed).is_some_and(|rest| is_end(listed, rest));
    };
    let (middle, last) = others.rsplit_once('*').unwrap_or(("", others));
    // The earliest place of each part leaves the most for those after it.
    let mut rest = answer.strip_prefix(first);
    for part in middle.split('*') {
        rest = rest.and_then(|rest| Some(rest.split_once(part)?.1));
    }
    rest.is_some_and(|rest| {
        let mut found = rest.match_indices(last);
        found.any(|(start, _)| is_end(last, &rest[start + last.len()..]))
    })
}
