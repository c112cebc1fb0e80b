//! Scenario errors, with their locations and suggested fixes.
//!
//! This module words each problem and renders the source excerpt. The reader modules detect problems, and the caller
//! prints the error and picks the exit code.

use crate::syntax::quantity::QuantityError;
use std::fmt;

/// An error in a scenario: the file, the location, the problem and a suggested fix.
///
/// [`Display`](fmt::Display) renders the full diagnostic, without a trailing newline:
///
/// ```text
/// my.toml:9:11: `network.latency`: "10" has no unit
///   |
/// 9 | latency = "1ms..10"
///   |           ^^^^^^^^^
///   = write a range of durations such as "1ms..10ms" or one duration; the units are ns, us, ms, s, m, h
/// ```
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", .0.render())]
pub struct ScenarioError(Box<Report>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Report {
    source_name: String,
    place: Place,
    problem: Problem,
}

/// The location of a problem.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Place {
    /// In the text of the scenario.
    Text {
        /// The 1-based line number.
        line: usize,
        /// The 1-based column, in characters.
        column: usize,
        /// Offset in bytes from the start of the text.
        byte: usize,
        /// The part of the line around the location, sanitized for a terminal.
        excerpt: String,
        /// The number of characters in the excerpt before the location.
        indent: usize,
        /// Characters to underline; at least one.
        width: usize,
    },
    /// In an override. Holds the original `key=value`, truncated if necessary.
    Override(String),
    /// In the scenario as a whole: something is missing.
    Whole,
}

/// A problem in a scenario. `Display` describes it, and [`Problem::remedy`] suggests a fix.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// The text is not valid TOML.
    #[error("this is not TOML: {message}")]
    Syntax {
        /// The parser's error message.
        message: String,
    },
    /// The text exceeds the size limit.
    #[error("the scenario is {bytes} bytes long")]
    TooLong {
        /// The length of the text, in bytes.
        bytes: usize,
        /// The limit, in bytes.
        max: usize,
    },
    /// A key or section appears twice.
    #[error("`{key}` is given twice")]
    DuplicateKey {
        /// The key as written at its second occurrence.
        key: String,
    },
    /// A schema that this version does not read.
    #[error("the schema \"{found}\" is not supported")]
    Schema {
        /// The schema named in the file.
        found: String,
        /// The schema that this version supports.
        supported: &'static str,
    },
    /// A key that is not valid in its section.
    #[error("{section} has no key `{key}`")]
    UnknownKey {
        /// The section, as `[network]` or "the top of the file".
        section: String,
        /// The unrecognized key.
        key: String,
        /// The closest valid key, if any is similar.
        nearest: Option<&'static str>,
        /// All keys of the section.
        known: &'static [&'static str],
    },
    /// A key that belongs to a different fault kind.
    #[error("`{key}` does not belong to a fault of kind \"{kind}\"")]
    ForeignKey {
        /// The misplaced key.
        key: &'static str,
        /// The fault's kind.
        kind: &'static str,
        /// The kinds to which the key belongs.
        kinds: Vec<&'static str>,
        /// The keys of the fault's kind.
        known: &'static [&'static str],
    },
    /// A required key is missing.
    #[error("{section} lacks `{key}`")]
    Missing {
        /// The section, as `[[fault]]` 0 or "the top of the file".
        section: String,
        /// The missing key.
        key: &'static str,
        /// An example of a valid line.
        example: &'static str,
    },
    /// A value of the wrong type.
    #[error("`{path}` must be {expected}, not {found}")]
    WrongType {
        /// The key with its section.
        path: String,
        /// The expected type, with an article.
        expected: String,
        /// A description of the actual value.
        found: String,
        /// An example of a valid value, in TOML syntax.
        example: String,
    },
    /// A string that does not parse as the expected quantity.
    #[error("`{path}`: {error}")]
    Quantity {
        /// The key with its section.
        path: String,
        /// The parse error.
        error: QuantityError,
        /// The suggested fix, with an example.
        instead: String,
    },
    /// A value is out of bounds.
    #[error("`{path}` is {value}, outside {min} to {max}")]
    OutOfRange {
        /// The key with its section.
        path: String,
        /// The rejected value.
        value: String,
        /// The smallest value allowed.
        min: String,
        /// The largest value allowed.
        max: String,
    },
    /// A range whose first value is above its second.
    #[error("`{path}` runs backwards: {first} is more than {second}")]
    Inverted {
        /// The key with its section.
        path: String,
        /// The value written first.
        first: String,
        /// The value written second.
        second: String,
    },
    /// A word that is not one of the allowed values.
    #[error("`{path}` cannot be \"{word}\"")]
    UnknownWord {
        /// The key with its section.
        path: String,
        /// The unrecognized word.
        word: String,
        /// The closest allowed word, if any is similar.
        nearest: Option<String>,
        /// The allowed words.
        known: Vec<String>,
    },
    /// Any other invalid input: a list that is empty, too long or has forbidden duplicates, a malformed string, or
    /// contradictory values.
    #[error("{what}")]
    Unfit {
        /// The problem, with the values.
        what: String,
        /// The suggested fix.
        remedy: String,
    },
}

impl Problem {
    /// Returns a suggested fix, as one sentence without a full stop.
    pub fn remedy(&self) -> String {
        match self {
            Self::Syntax { .. } => {
                "write `key = value` with strings in double quotes, and sections as [network] or [[fault]]".to_owned()
            }
            Self::TooLong { max, .. } => format!("keep it to {max} bytes at most"),
            Self::DuplicateKey { .. } => "keep one of the two".to_owned(),
            Self::Schema { supported, .. } => {
                format!("write schema = \"{supported}\", or use the version of squall that the file was written for")
            }
            Self::UnknownKey { nearest, known, .. } => {
                suggestion(nearest.as_ref()) + &format!("the keys here are {}", list(known))
            }
            Self::ForeignKey { kind, kinds, known, .. } => {
                format!(
                    "it belongs to {}; the keys of \"{kind}\" are {}",
                    list(kinds),
                    list(known)
                )
            }
            Self::Missing { example, .. } => format!("add {example}"),
            Self::WrongType { example, .. } => format!("write, for example, {example}"),
            Self::Quantity { error, instead, .. } => match error {
                QuantityError::UnknownUnit { nearest, .. } => suggestion(nearest.as_ref()) + instead,
                _ => instead.clone(),
            },
            Self::OutOfRange { min, max, .. } => format!("write a value from {min} to {max}, both included"),
            Self::Inverted { first, second, .. } => format!("write \"{second}..{first}\""),
            Self::UnknownWord { nearest, known, .. } => {
                suggestion(nearest.as_ref()) + &format!("expected one of {}", list(known))
            }
            Self::Unfit { remedy, .. } => remedy.clone(),
        }
    }
}

/// The source location of a key or value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SourceMark {
    /// Bytes `start..end` of the text.
    Text { start: usize, end: usize },
    /// The override at this index.
    Override(usize),
    /// Nowhere in particular: the document as a whole.
    Whole,
}

/// The path of an override that adds its value to `expect.skip`, whereas one of `expect.skip` replaces the file's list.
pub const SKIP_ALSO: &str = "expect.skip+";

pub(crate) type Result<T, E = ReadError> = std::result::Result<T, E>;

/// A problem and its location, without the file name and text needed to render it.
#[derive(Debug)]
pub(crate) struct ReadError {
    pub mark: SourceMark,
    pub problem: Box<Problem>,
}

impl ReadError {
    pub(crate) fn new(mark: SourceMark, problem: Problem) -> Self {
        Self {
            mark,
            problem: Box::new(problem),
        }
    }

    /// Creates an error for values that are invalid alone or in combination; see [`Problem::Unfit`].
    pub(crate) fn unfit(mark: SourceMark, what: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self::new(
            mark,
            Problem::Unfit {
                what: what.into(),
                remedy: remedy.into(),
            },
        )
    }
}

impl ScenarioError {
    /// Resolves the problem's location to a line of `text` or to one of `overrides`.
    pub(crate) fn new(source_name: &str, text: &str, overrides: &[(String, String)], error: ReadError) -> Self {
        let place = match error.mark {
            SourceMark::Text { start, end } => locate(text, start, end),
            SourceMark::Override(index) => {
                let (key, value) = &overrides[index];
                Place::Override(format!("{}={}", shown(key), shown(value)))
            }
            SourceMark::Whole => Place::Whole,
        };
        Self(Box::new(Report {
            // A path is needed whole, to find the file.
            source_name: shown_within(source_name, PATH_MAX),
            place,
            problem: *error.problem,
        }))
    }

    /// The name of the file or built-in scenario, as the caller gave it.
    pub fn source_name(&self) -> &str {
        &self.0.source_name
    }

    /// Returns the location of the problem.
    pub fn place(&self) -> &Place {
        &self.0.place
    }

    /// Returns the problem without its location.
    pub fn problem(&self) -> &Problem {
        &self.0.problem
    }
}

impl Report {
    fn render(&self) -> String {
        let Self {
            source_name,
            place,
            problem,
        } = self;
        let remedy = problem.remedy();
        match place {
            Place::Text {
                line,
                column,
                excerpt,
                indent,
                width,
                ..
            } => {
                let number = line.to_string();
                let gutter = " ".repeat(number.len());
                format!(
                    "{source_name}:{line}:{column}: {problem}\n{gutter} |\n{number} | {excerpt}\n{gutter} | {}{}\n{gutter} = {remedy}",
                    " ".repeat(*indent),
                    "^".repeat(*width),
                )
            }
            Place::Override(given) => match given.split_once('=') {
                Some((SKIP_ALSO, name)) => {
                    format!("{source_name}, --skip-property {name}: {problem}\n  = {remedy}")
                }
                _ => format!("{source_name}, --set {given}: {problem}\n  = {remedy}"),
            },
            Place::Whole => format!("{source_name}: {problem}\n  = {remedy}"),
        }
    }
}

/// The maximum number of characters shown of a file's name.
const PATH_MAX: usize = 4096;

/// The maximum number of characters shown from a line.
const EXCERPT: usize = 120;

fn locate(text: &str, start: usize, end: usize) -> Place {
    let start = floor_boundary(text, start.min(text.len()));
    let end = floor_boundary(text, end.clamp(start, text.len()));
    let line_start = text[..start].rfind('\n').map_or(0, |newline| newline + 1);
    let line_end = text[start..].find('\n').map_or(text.len(), |newline| start + newline);
    let before = text[line_start..start].chars().count();
    let width = text[start..end.min(line_end)].chars().count().max(1);
    // For a long line, start the excerpt shortly before the location.
    let skipped = if before < EXCERPT * 2 / 3 {
        0
    } else {
        before - EXCERPT / 3
    };
    let visible = |c: char| if c.is_control() { ' ' } else { c };
    let excerpt: String = text[line_start..line_end]
        .chars()
        .skip(skipped)
        .take(EXCERPT)
        .map(visible)
        .collect();
    Place::Text {
        line: text[..start].matches('\n').count() + 1,
        column: before + 1,
        byte: start,
        indent: before - skipped,
        width: width.min(EXCERPT - (before - skipped)),
        excerpt: excerpt.trim_end().to_owned(),
    }
}

fn floor_boundary(text: &str, mut index: usize) -> usize {
    while !text.is_char_boundary(index) {
        index -= 1;
    }
    index
}

/// Sanitizes user input for a message: replaces control characters and truncates it to fit a line.
pub(crate) fn shown(word: &str) -> String {
    shown_within(word, 60)
}

fn shown_within(word: &str, longest: usize) -> String {
    let mut shown: String = word
        .chars()
        .take(longest)
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect();
    if word.chars().nth(longest).is_some() {
        shown.push_str("...");
    }
    shown
}

fn suggestion<T: fmt::Display>(nearest: Option<T>) -> String {
    nearest.map_or_else(String::new, |word| format!("did you mean `{word}`? "))
}

fn list<T: fmt::Display>(words: &[T]) -> String {
    words.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::{EXCERPT, Place, ReadError, ScenarioError, SourceMark, locate, shown};

    #[test]
    fn a_place_in_a_long_line_is_shown_with_what_surrounds_it() {
        let text = format!("first\n{}here{}", "a".repeat(300), "b".repeat(300));
        let Place::Text {
            line,
            column,
            byte,
            excerpt,
            indent,
            width,
        } = locate(&text, 306, 310)
        else {
            panic!("a place in a text is in a text");
        };
        assert_eq!((line, column, byte), (2, 301, 306));
        assert_eq!(excerpt.chars().count(), EXCERPT);
        assert_eq!(&excerpt[indent..indent + width], "here");
    }

    #[test]
    fn a_place_inside_a_character_or_past_the_end_is_moved_to_one_that_exists() {
        let place = |start, end| match locate("\u{b5}s\n", start, end) {
            Place::Text {
                line,
                column,
                byte,
                width,
                ..
            } => (line, column, byte, width),
            other => panic!("{other:?} is not in the text"),
        };
        assert_eq!(place(1, 1), (1, 1, 0, 1));
        assert_eq!(place(0, 3), (1, 1, 0, 2));
        assert_eq!(place(9, 12), (2, 1, 4, 1));
        assert_eq!(place(2, 0), (1, 2, 2, 1));
    }

    #[test]
    fn an_error_names_a_file_with_a_long_path_whole() {
        let path = format!("{}my.toml", "folder/".repeat(20));
        let error = ReadError::unfit(SourceMark::Whole, "wrong", "mend it");
        let told = ScenarioError::new(&path, "", &[], error).to_string();
        assert!(told.starts_with(&format!("{path}: wrong")), "{told}");
    }

    #[test]
    fn a_shown_word_fits_a_line() {
        assert_eq!(shown("a\nb\u{1b}"), "a b ");
        assert_eq!(shown(&"x".repeat(61)), format!("{}...", "x".repeat(60)));
        assert_eq!(shown(&"x".repeat(60)), "x".repeat(60));
    }
}
