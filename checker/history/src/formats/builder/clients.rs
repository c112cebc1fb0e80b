//! Gives each client of a file, numbered or named, a number of 32 bits.

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;

use crate::formats::edn::Form;
use crate::formats::text::name::shorten;
use crate::sort;

/// A client as a file writes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Client<'f> {
    Number(i64),
    Name(&'f str),
    /// A keyword, which may also name a nemesis.
    Keyword(&'f str),
}

impl<'f> Client<'f> {
    #[inline]
    pub(crate) fn parse(form: &'f Form<'_>) -> Option<Self> {
        let named = |name: &'f str| match name.parse::<i64>() {
            Ok(number) if number.to_string() == name => Client::Number(number),
            _ => Client::Name(name),
        };
        match form {
            Form::Integer(number) => Some(Client::Number(*number)),
            Form::Keyword(name) => Some(Client::Keyword(name)),
            Form::Text(name) => Some(name.strip_prefix(':').map_or_else(|| named(name), Client::Keyword)),
            // A symbol, or an integer that needs all 64 bits.
            Form::Other(name) => Some(named(name)),
            _ => None,
        }
    }
}

/// The clients of a file. A numbered client keeps its number if that fits. Any other gets the number that its name ends
/// in, or else the lowest free one.
#[derive(Debug, Default)]
pub(crate) struct Clients {
    named: HashMap<Box<str>, u32, FxBuildHasher>,
    /// The numbers that are their client's own.
    numbered: HashSet<u32, FxBuildHasher>,
    /// The numbers that were given to names.
    given: HashSet<u32, FxBuildHasher>,
    /// No number below this is free.
    lowest_free: u32,
    name_bytes: usize,
}

impl Clients {
    #[inline]
    pub(crate) fn number(&mut self, client: Client<'_>) -> u32 {
        match client {
            Client::Number(number) => match u32::try_from(number) {
                Ok(number) if self.numbered.contains(&number) => number,
                Ok(number) if !self.given.contains(&number) => {
                    self.numbered.insert(number);
                    number
                }
                _ => self.number_name(&number.to_string()),
            },
            Client::Name(name) | Client::Keyword(name) => self.number_name(name),
        }
    }

    /// Whether a client has this name.
    pub(crate) fn knows(&self, name: &str) -> bool {
        self.named.contains_key(name)
    }

    /// Returns the names that do not end in their assigned number, sorted by number.
    pub(super) fn names(&self) -> Vec<(u32, String)> {
        let renumbered = self
            .named
            .iter()
            .filter(|(name, number)| own_number(name) != Some(**number));
        let mut names: Vec<(u32, String)> = renumbered.map(|(name, &number)| (number, shorten(name))).collect();
        sort::by_key(&mut names, |(number, _)| u64::from(*number));
        names
    }

    /// Returns a bound on the memory held, with that of [`names`](Self::names).
    pub(super) fn bytes(&self) -> usize {
        2 * self.name_bytes + 160 * self.named.len() + 16 * self.numbered.len()
    }

    fn number_name(&mut self, name: &str) -> u32 {
        if let Some(&number) = self.named.get(name) {
            return number;
        }
        let is_free = |number: &u32| !self.numbered.contains(number) && !self.given.contains(number);
        let number = own_number(name).filter(is_free).unwrap_or_else(|| {
            let free = (self.lowest_free..u32::MAX).find(is_free);
            self.lowest_free = free.expect("fewer clients than numbers");
            self.lowest_free
        });
        self.given.insert(number);
        self.named.insert(name.into(), number);
        self.name_bytes += name.len();
        number
    }
}

/// Parses the number that `name` ends in. A negative number is not its digits.
fn own_number(name: &str) -> Option<u32> {
    let start = name.trim_end_matches(|end: char| end.is_ascii_digit()).len();
    name[start..].parse().ok().filter(|_| &name[..start] != "-")
}
