//! The result of `squall list pairs`.
//!
//! A combination is *reached* if a run had it, and *excluded* if a rule says why none should. All others are *open*:
//! they may be rare or impossible.

use checker::internal::sort;
use serde::Serialize;
use squall_base::text::layout::Layout;
use squall_base::text::style::{BAD, GOOD};
use squall_base::text::table::Table;
use squall_base::text::{counted, grouped};
use squall_engine::internal::pairs::{Kind, Pairs};
use squall_scenario::features::{exclusion, triple_exclusion};

/// A pair must occur if the baseline predicts this many runs with it. Chance alone then misses it less than once in a
/// million sweeps, provided that the baseline is much larger than the sweep.
const EXPECTED_MIN: u128 = 14;

/// The JSON output.
#[derive(Serialize)]
pub struct Listing<'a> {
    runs: u64,
    features: Vec<&'a str>,
    /// The pairs of each kind, then the triples.
    groups: Vec<Group<'a>>,
    baseline: Option<Comparison<'a>>,
}

#[derive(Serialize)]
struct Group<'a> {
    /// What each feature is combined with.
    with: &'static str,
    combinations: Vec<Combination<'a>>,
}

#[derive(Serialize)]
struct Combination<'a> {
    names: Vec<&'a str>,
    runs: u64,
    per_million: u64,
    /// Why no run had it, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    excluded: Option<&'static str>,
}

/// A sweep beside a baseline.
#[derive(Serialize)]
pub struct Comparison<'a> {
    /// The number of pairs that the baseline predicts.
    due: usize,
    /// Those of them that no run had.
    lost: Vec<[&'a str; 2]>,
}

/// Joins names from a file for display.
fn joined(names: &[&str]) -> String {
    squall_base::plain::block(&names.join(" + ")).to_string()
}

impl<'a> Comparison<'a> {
    /// Finds the pairs that `baseline` predicts for a sweep of this size, and that it lacks.
    ///
    /// # Errors
    /// Says so if the baseline predicts none.
    pub fn new(pairs: &Pairs, baseline: &'a Pairs) -> Result<Self, String> {
        let is_due = |runs: u64| {
            // A small baseline knows a rate too roughly to scale it up.
            let swept = pairs.runs().min(baseline.runs());
            u128::from(runs) * u128::from(swept) >= EXPECTED_MIN * u128::from(baseline.runs().max(1))
        };
        let (mut due, mut lost) = (0, Vec::new());
        for kind in Kind::ALL {
            for ([feature, other], _) in baseline.pairs(kind).filter(|(_, runs)| is_due(*runs)) {
                due += 1;
                if pairs.together(feature, kind, other) == 0 {
                    lost.push([feature, other]);
                }
            }
        }
        if due == 0 {
            let (runs, known) = (counted(pairs.runs(), "run"), counted(baseline.runs(), "run"));
            return Err(format!(
                "the baseline of {known} predicts no pair in {runs}: sweep more seeds"
            ));
        }
        Ok(Self { due, lost })
    }

    fn text(&self) -> String {
        let due = counted(self.due as u64, "pair");
        if self.lost.is_empty() {
            return format!("\n{GOOD}PASS{GOOD:#} all of the {due} that the baseline predicts occurred\n");
        }
        let lost: Vec<String> = self.lost.iter().map(|names| joined(names)).collect();
        format!(
            "\n{BAD}FAIL{BAD:#} {} of the {due} that the baseline predicts never occurred:\n  {}\n",
            lost.len(),
            lost.join("\n  ")
        )
    }
}

impl<'a> Combination<'a> {
    fn new(names: &[&'a str], runs: u64, pairs: &Pairs) -> Self {
        let with_later = |at: usize| names[at + 1..].iter().find_map(|other| exclusion(names[at], other));
        Self {
            names: names.to_vec(),
            runs,
            per_million: pairs.per_million(runs),
            excluded: (0..names.len())
                .find_map(with_later)
                .or(triple_exclusion(names))
                .filter(|_| runs == 0),
        }
    }

    fn is_open(&self) -> bool {
        self.runs == 0 && self.excluded.is_none()
    }
}

impl<'a> Listing<'a> {
    /// Lists every combination, reached or not.
    pub fn new(pairs: &'a Pairs, baseline: Option<Comparison<'a>>) -> Self {
        let mut groups = Vec::from(Kind::ALL.map(|kind| {
            Group {
                with: kind.plural(),
                combinations: pairs
                    .pairs(kind)
                    .map(|(names, runs)| Combination::new(&names, runs, pairs))
                    .collect(),
            }
        }));
        groups.push(Group {
            with: "two features",
            combinations: pairs
                .triples()
                .map(|(names, runs)| Combination::new(&names, runs, pairs))
                .collect(),
        });
        Self {
            runs: pairs.runs(),
            features: pairs.names(Kind::Feature).collect(),
            groups,
            baseline,
        }
    }

    /// Returns whether a pair that the baseline predicts never occurred.
    pub fn has_lost_pairs(&self) -> bool {
        self.baseline.as_ref().is_some_and(|baseline| !baseline.lost.is_empty())
    }

    /// Renders the totals, and tables of at most `shown` pairs.
    pub fn text(&self, shown: usize, layout: Layout) -> String {
        let all = self.groups.iter().flat_map(|group| &group.combinations);
        let mut pairs: Vec<&Combination<'_>> = all.filter(|one| one.names.len() == 2).collect();
        sort::by_any_key(&mut pairs, |pair| pair.runs);
        if self.runs == 0 {
            let features: Vec<String> = self.features.iter().map(|name| joined(&[name])).collect();
            let excluded = section(["excluded", "because"], &pairs, usize::MAX, |pair| {
                pair.excluded.map(str::to_owned)
            });
            return format!(
                "{}\n{}{excluded}\nNo runs were counted: add --from with the --out directory of a sweep.\n",
                layout.label("features", &features),
                self.totals()
            );
        }
        [
            format!(
                "{}, {}\n\n",
                counted(self.runs, "run"),
                counted(self.features.len() as u64, "feature")
            ),
            self.totals(),
            section(["rarest pairs", "per million"], &pairs, shown, |pair| {
                (pair.runs > 0).then(|| grouped(pair.per_million))
            }),
            section(["open pairs", ""], &pairs, shown, |pair| {
                pair.is_open().then(String::new)
            }),
            self.baseline.as_ref().map(Comparison::text).unwrap_or_default(),
        ]
        .concat()
    }

    fn totals(&self) -> String {
        let mut table = Table::new(
            1,
            [
                "features with",
                "all",
                "excluded",
                "reached",
                "open",
                "rarest per million",
            ],
        );
        for Group { with, combinations } in &self.groups {
            let count =
                |is: fn(&Combination<'a>) -> bool| grouped(combinations.iter().filter(|one| is(one)).count() as u64);
            let rarest = combinations
                .iter()
                .map(|one| one.per_million)
                .filter(|rate| *rate > 0)
                .min();
            table.row([
                (*with).to_owned(),
                count(|_| true),
                count(|one| one.excluded.is_some()),
                count(|one| one.runs > 0),
                count(Combination::is_open),
                rarest.map_or_else(|| "–".to_owned(), grouped),
            ]);
        }
        table.text()
    }
}

/// Lists the first `shown` of the pairs for which there is a `remark`.
fn section(
    head: [&str; 2],
    pairs: &[&Combination<'_>],
    shown: usize,
    remark: fn(&Combination<'_>) -> Option<String>,
) -> String {
    let rows: Vec<_> = pairs
        .iter()
        .filter_map(|pair| remark(pair).map(|remark| [joined(&pair.names), remark]))
        .collect();
    let mut table = Table::new(2, head);
    rows.iter().take(shown).for_each(|row| table.row(row));
    match rows.len() {
        0 => String::new(),
        all if all <= shown => format!("\n{}", table.text()),
        all => format!(
            "\n{}and {} more (--verbose)\n",
            table.text(),
            grouped((all - shown) as u64)
        ),
    }
}
