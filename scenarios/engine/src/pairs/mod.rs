//! Pairwise coverage: how many runs had each feature together with another feature, a fault class or a situation,
//! and with two other features.
//!
//! Many bugs need two things at once, so a pair that no run had is a gap in what a sweep has tested. A feature counts
//! if the run was configured with it, a fault class if it had an effect, and a situation if it was reached.

#[cfg(test)]
mod tests;

use checker::internal::sort;
use serde::{Deserialize, Serialize};
use squall_run::run::RunReport;
use squall_scenario::scenario::Scenario;
use std::borrow::Cow;

type Name = Cow<'static, str>;

/// What a feature is paired with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Another feature.
    Feature,
    /// A fault class.
    Fault,
    /// A situation.
    Situation,
}

impl Kind {
    /// All kinds, in the order of their columns.
    pub const ALL: [Self; 3] = [Self::Feature, Self::Fault, Self::Situation];

    /// Returns the plural noun for reports.
    pub fn plural(self) -> &'static str {
        ["features", "fault classes", "situations"][self as usize]
    }
}

/// Run counts of pairs and triples. They carry their own names, so counts of different systems and versions can be
/// merged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(try_from = "PairCounts")]
pub struct Pairs(PairCounts);

/// Run counts of pairs and triples.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct PairCounts {
    /// The number of runs counted.
    runs: u64,
    /// The features, the fault classes and the situations that occurred, each list sorted.
    names: [Vec<Name>; 3],
    /// One row for each feature, concatenated. A row has a count for each name in the three lists.
    pairs: Vec<u64>,
    /// A count for every three features with indexes a > b > c, ordered by a, then b, then c.
    triples: Vec<u64>,
}

impl TryFrom<PairCounts> for Pairs {
    type Error = &'static str;

    /// Checks counts that were read from a file, so that no later index is out of bounds.
    fn try_from(counts: PairCounts) -> Result<Self, Self::Error> {
        let features = counts.names[0].len();
        let fits = counts
            .names
            .iter()
            .all(|names| names.is_sorted_by(|one, next| one < next))
            && counts.pairs.len() == features * counts.width()
            && counts.triples.len() == count_triples(features);
        fits.then_some(Self(counts))
            .ok_or("the counts of pairs do not match their names")
    }
}

impl PairCounts {
    /// Counts `runs` runs that each had all of `names`.
    fn uniform(mut names: [Vec<Name>; 3], runs: u64) -> Self {
        for names in &mut names {
            sort::ascending(names);
            names.dedup();
        }
        Self::of_sorted(names, runs)
    }

    /// Like [`uniform`](Self::uniform), for lists that are sorted and have no name twice.
    fn of_sorted(names: [Vec<Name>; 3], runs: u64) -> Self {
        let features = names[0].len();
        let mut counts = Self {
            runs,
            names,
            pairs: Vec::new(),
            triples: vec![runs; count_triples(features)],
        };
        counts.pairs = vec![runs; features * counts.width()];
        counts
    }

    fn width(&self) -> usize {
        self.names[0].len() + self.names[1].len() + self.names[2].len()
    }

    /// Returns this table's column for each column of `other`, or `None` if it lacks one.
    fn columns_of(&self, other: &Self) -> Option<Vec<usize>> {
        let mut columns = Vec::with_capacity(other.width());
        let mut first = 0;
        for (own, others) in self.names.iter().zip(&other.names) {
            // Both lists are sorted, so each search goes on where the last has ended.
            let mut rest = own.iter().zip(first..);
            for name in others {
                columns.push(rest.find(|(own, _)| *own == name)?.1);
            }
            first += own.len();
        }
        Some(columns)
    }

    /// Adds the counts of `other`, whose rows and columns are matched by their names.
    fn merge(&mut self, other: &Self) {
        let Some(columns) = self.columns_of(other) else {
            // `other` has new names. Start an empty table with the names of both, and add both to it.
            let names = std::array::from_fn(|kind| [&self.names[kind][..], &other.names[kind]].concat());
            let narrow = std::mem::replace(self, Self::uniform(names, 0));
            self.merge(&narrow);
            return self.merge(other);
        };
        let add = |count: &mut u64, more: u64| *count = count.saturating_add(more);
        add(&mut self.runs, other.runs);
        // The first columns are the features, in the order of the rows.
        let rows = &columns[..other.names[0].len()];
        let width = self.width();
        // `chunks` panics at a size of 0, which an empty table would give.
        for (row, counts) in rows.iter().zip(other.pairs.chunks(columns.len().max(1))) {
            for (column, more) in columns.iter().zip(counts) {
                add(&mut self.pairs[row * width + column], *more);
            }
        }
        let mut others = other.triples.iter();
        for (a, first) in rows.iter().enumerate() {
            for (b, second) in rows[..a].iter().enumerate() {
                // The triples that differ only in their last feature lie side by side.
                let counts = &mut self.triples[triple_index(*first, *second, 0)..];
                for (third, more) in rows[..b].iter().zip(&mut others) {
                    add(&mut counts[*third], *more);
                }
            }
        }
    }
}

impl Pairs {
    /// Counts one run of `scenario`.
    pub fn of(scenario: &Scenario, report: &RunReport) -> Self {
        Self(PairCounts::of_sorted(report.list_tested(scenario), 1))
    }

    /// Returns zero counts for the given features, fault classes and situations. Merging them into other counts makes
    /// those list what never occurred.
    pub fn none_of(names: [Vec<String>; 3]) -> Self {
        Self(PairCounts::uniform(
            names.map(|names| names.into_iter().map(Name::from).collect()),
            0,
        ))
    }

    /// Adds the counts of other runs.
    pub fn merge(&mut self, other: &Self) {
        self.0.merge(&other.0);
    }

    /// Returns the number of runs counted.
    pub fn runs(&self) -> u64 {
        self.0.runs
    }

    /// Scales a number of runs to a million runs counted, rounding up.
    pub fn per_million(&self, runs: u64) -> u64 {
        runs.saturating_mul(1_000_000).div_ceil(self.runs().max(1))
    }

    /// Returns the names of one kind, sorted.
    pub fn names(&self, kind: Kind) -> impl ExactSizeIterator<Item = &str> {
        self.0.names[kind as usize].iter().map(AsRef::as_ref)
    }

    /// Returns how many runs had both `feature` and `other`. Pairing a feature with itself gives its number of runs.
    pub fn together(&self, feature: &str, kind: Kind, other: &str) -> u64 {
        let column = |kind: Kind, name: &str| {
            let first: usize = self.0.names[..kind as usize].iter().map(Vec::len).sum();
            let at = self.0.names[kind as usize].binary_search_by(|own| own.as_ref().cmp(name));
            at.ok().map(|at| first + at)
        };
        let cell = column(Kind::Feature, feature).zip(column(kind, other));
        cell.map_or(0, |(row, column)| self.0.pairs[row * self.0.width() + column])
    }

    /// Returns each pair of a feature and a name of `kind` once, with its number of runs.
    pub fn pairs(&self, kind: Kind) -> impl Iterator<Item = ([&str; 2], u64)> {
        self.names(Kind::Feature).flat_map(move |feature| {
            let others = self
                .names(kind)
                .filter(move |other| kind != Kind::Feature || *other > feature);
            others.map(move |other| ([feature, other], self.together(feature, kind, other)))
        })
    }

    /// Returns each triple of features once, with its number of runs.
    pub fn triples(&self) -> impl Iterator<Item = ([&str; 3], u64)> {
        let features = &self.0.names[0];
        let named = triples(features.len()).map(|[a, b, c]| [c, b, a].map(|at| features[at].as_ref()));
        named.zip(self.0.triples.iter().copied())
    }

    /// Returns the number of pairs of features that some run had.
    pub fn reached(&self) -> usize {
        self.pairs(Kind::Feature).filter(|(_, runs)| *runs > 0).count()
    }
}

/// Returns every `[a, b, c]` with `count > a > b > c`, in the order of [`triple_index`].
fn triples(count: usize) -> impl Iterator<Item = [usize; 3]> {
    (0..count).flat_map(|a| (0..a).flat_map(move |b| (0..b).map(move |c| [a, b, c])))
}

/// Returns the number of ways to choose three of `features`.
fn count_triples(features: usize) -> usize {
    triple_index(features, 0, 0)
}

/// Returns the number of triples before `[a, b, c]` (the combinatorial number system).
fn triple_index(a: usize, b: usize, c: usize) -> usize {
    a * a.saturating_sub(1) * a.saturating_sub(2) / 6 + b * b.saturating_sub(1) / 2 + c
}
