//! What the numbers in `Input.Op` mean.
//!
//! Porcupine's own tests have 0 for get, 1 for put and 2 for append, but each recorder chooses its own. So that is a
//! guess. It is noted, and the file is refused if the values of its operations contradict it.

use crate::formats::error::{HistoryError, Place, Remedy};
use crate::formats::options::ReadOptions;
use crate::formats::records::naming::Naming;
use crate::formats::text::name::{is_same_name, plain_name};
use crate::import::Note;

/// An operation of a key-value store.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Read,
    Write,
    Append,
    Delete,
}

impl Kind {
    const ALL: [Kind; 4] = [Kind::Read, Kind::Write, Kind::Append, Kind::Delete];

    fn name(self) -> &'static str {
        match self {
            Kind::Read => "read",
            Kind::Write => "write",
            Kind::Append => "append",
            Kind::Delete => "delete",
        }
    }

    /// Returns what an `Op` of `name` means.
    pub(super) fn find(name: &str, options: &ReadOptions) -> Option<Kind> {
        if is_stated(name, options) {
            let ours = Naming::new(None, options).function(name).ok()?.info().name;
            return Kind::ALL.into_iter().find(|kind| kind.name() == ours);
        }
        match &*plain_name(name) {
            "0" | "get" | "read" => Some(Kind::Read),
            "1" | "put" | "write" => Some(Kind::Write),
            "2" | "append" => Some(Kind::Append),
            _ => None,
        }
    }
}

fn is_stated(name: &str, options: &ReadOptions) -> bool {
    options.has_porcupine_codes && options.operations.iter().any(|(_, theirs)| is_same_name(theirs, name))
}

/// What the operations with one code have shown.
struct Code {
    number: u8,
    kind: Kind,
    first: Place,
    /// The first that was given a value, and the first that answered with another.
    given: Option<Place>,
    answered: Option<Place>,
}

impl Code {
    /// Returns where and how its operations differ from those of its kind.
    fn find_contradiction(&self) -> Option<(Place, &'static str)> {
        match (self.kind, self.given, self.answered) {
            // A recorder may leave a value in the input of a get. Then the answers show what it is.
            (Kind::Read, Some(place), None) => Some((place, "is given a value")),
            (Kind::Read, ..) | (_, Some(_), None) => None,
            (_, _, Some(place)) => Some((place, "answers with a value")),
            (_, None, None) => Some((self.first, "is never given a value")),
        }
    }

    fn state(&self, kind: Kind) -> String {
        format!("--op {}={}", kind.name(), self.number)
    }
}

/// The numeric codes of one file.
#[derive(Default)]
pub(super) struct Codes(Vec<Code>);

impl Codes {
    /// Notes an operation at `place` whose `Op` is `name`.
    pub(super) fn watch(&mut self, name: &str, kind: Kind, place: Place, is_given: bool, has_answered: bool) {
        let Ok(number) = name.trim().parse() else { return };
        let index = self.0.partition_point(|code| code.number < number);
        if self.0.get(index).is_none_or(|code| code.number != number) {
            let code = Code {
                number,
                kind,
                first: place,
                given: None,
                answered: None,
            };
            self.0.insert(index, code);
        }
        let code = &mut self.0[index];
        code.given = code.given.or(is_given.then_some(place));
        code.answered = code.answered.or(has_answered.then_some(place));
    }

    /// Returns the options for each meaning that the values allow. They do not tell a put from an append.
    fn suggest(&self, has_reads: bool, stated: &[Code]) -> [String; 2] {
        let mut orders = [[Kind::Write, Kind::Append], [Kind::Append, Kind::Write]];
        if stated.iter().any(|code| code.kind == Kind::Write) {
            orders.reverse();
        }
        orders.map(|order| {
            let mut storing = order.into_iter();
            let options = self.0.iter().map(|code| {
                code.state(match (code.given, code.answered) {
                    (None, None) if has_reads => Kind::Delete,
                    (None, _) => Kind::Read,
                    (Some(_), Some(_)) if !has_reads && code.kind == Kind::Read => Kind::Read,
                    (Some(_), _) => storing.next().unwrap_or(Kind::Write),
                })
            });
            options.collect::<Vec<_>>().join(" ")
        })
    }

    /// Returns the note on the codes that were guessed, or the refusal if the file contradicts one.
    pub(super) fn settle(mut self, options: &ReadOptions) -> Result<Option<Note>, HistoryError> {
        let has_reads = self
            .0
            .iter()
            .any(|code| code.given.is_none() && code.answered.is_some());
        let stated: Vec<Code> = self
            .0
            .extract_if(.., |code| is_stated(&code.number.to_string(), options))
            .collect();
        if self.0.is_empty() {
            return Ok(None);
        }
        let guessed: Vec<String> = self.0.iter().map(|code| code.state(code.kind)).collect();
        let guessed = guessed.join(" ");
        for code in &self.0 {
            let is_taken = stated.iter().any(|other| other.kind == code.kind);
            let rival = is_taken.then_some((code.first, "is not the one that `--op` names"));
            let Some((place, how)) = code.find_contradiction().or(rival) else {
                continue;
            };
            let suggested = self.suggest(has_reads, &stated);
            let error = place.refuse(format!(
                "the operation `{}` {how}, so it may not be the `{}` of Porcupine's own tests; say what each code \
                 means, as with `{}`",
                code.number,
                code.kind.name(),
                suggested[0]
            ));
            return Err(suggested
                .into_iter()
                .map(Remedy::Meaning)
                .fold(error, HistoryError::advising));
        }
        let meanings: Vec<String> = self
            .0
            .iter()
            .map(|it| format!("{} is {}", it.number, it.kind.name()))
            .collect();
        let text = format!(
            "{}, as in Porcupine's own tests (`--op` overrides)",
            meanings.join(", ")
        );
        Ok(Some(Note::new("codes", text).stated_by(guessed)))
    }
}
