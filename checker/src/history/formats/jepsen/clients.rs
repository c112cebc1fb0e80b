//! Maps Jepsen processes, numbered or named, to client numbers.

use crate::sort;

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;

/// The `:process` of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Process<'f> {
    Number(i64),
    Name(&'f str),
    /// A keyword, which may name a client or a nemesis.
    Keyword(&'f str),
    /// The event has no `:process`.
    Unnamed,
}

/// The clients of a file. A numbered process keeps its number. A named process gets the number its name ends in, or
/// else the lowest free one.
#[derive(Debug, Default)]
pub(super) struct Clients {
    named: HashMap<String, u32, FxBuildHasher>,
    taken: HashSet<u32, FxBuildHasher>,
}

impl Clients {
    /// Returns the client number, or `None` if the process is unnamed or its number is out of range.
    pub(super) fn number(&mut self, process: Process<'_>) -> Option<u32> {
        match process {
            Process::Number(number) => {
                let number = u32::try_from(number).ok()?;
                if !self.named.is_empty() && self.named.values().any(|&taken| taken == number) {
                    // A named process already has this number, so treat the number as a name.
                    return Some(self.named(&number.to_string(), None));
                }
                if self.taken.len() < NUMBERS_KEPT_MAX {
                    self.taken.insert(number);
                }
                Some(number)
            }
            Process::Unnamed => None,
            Process::Name(name) | Process::Keyword(name) => Some(self.named(name, own_number(name))),
        }
    }

    /// Whether a client has this name.
    pub(super) fn knows(&self, name: &str) -> bool {
        self.named.contains_key(name)
    }

    /// Returns the names that do not end in their assigned number, sorted by number.
    pub(super) fn names(&self) -> Vec<(u32, String)> {
        let named = self.named.iter().map(|(name, &number)| (number, name.clone()));
        let mut names: Vec<(u32, String)> = named
            .filter(|(number, name)| own_number(name) != Some(*number))
            .collect();
        sort::by(&mut names, &Ord::cmp);
        names
    }

    fn named(&mut self, name: &str, wanted: Option<u32>) -> u32 {
        if let Some(&number) = self.named.get(name) {
            return number;
        }
        let number = wanted
            .filter(|number| !self.taken.contains(number))
            .or_else(|| (0..u32::MAX).find(|number| !self.taken.contains(number)))
            .expect("fewer names than numbers");
        self.taken.insert(number);
        self.named.insert(name.to_owned(), number);
        number
    }
}

/// Parses the numeric suffix of `name`.
fn own_number(name: &str) -> Option<u32> {
    let start = name.trim_end_matches(|end: char| end.is_ascii_digit()).len();
    name[start..].parse().ok()
}

/// The maximum number of process numbers remembered to avoid assigning them to names.
const NUMBERS_KEPT_MAX: usize = 1 << 20;
