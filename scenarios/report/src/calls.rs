//! The calls of real programs, with their answers and their faults, as the results of runs and of sweeps give them.
//!
//! A *pair* is a call and a fault that suits it. It is *tried* once the fault has struck the call in any run.

use serde::Serialize;
use squall_base::plain;
use squall_base::text::layout::Layout;
use squall_base::text::{counted, grouped};
use squall_engine::internal::account::CALLS_MAX;
use squall_run::call_table::CallRow;
use squall_run::run::activity::Activity;
use std::collections::BTreeMap;

/// The calls that real programs have made during the faults.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Calls {
    /// The pairs of a call and a fault that have struck in some run.
    pub pairs_tried: u64,
    /// The pairs that could have struck, and never did.
    pub pairs_never_tried: u64,
    /// Whether the table has reached its limit, so that calls with longer names may be missing.
    pub is_full: bool,
    /// The calls, in alphabetical order.
    pub rows: Vec<CallCounts>,
}

/// One kind of change to a file, or of request.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct CallCounts {
    /// Such as `api → db: COMMIT`.
    pub name: String,
    /// How often it was made.
    pub made: u64,
    /// How often it has got each kind of answer, such as a status of HTTP.
    pub answers: BTreeMap<String, u64>,
    /// How often each fault that suits it has struck it; 0 for a pair that was never tried.
    pub faults: BTreeMap<&'static str, u64>,
}

impl Calls {
    /// Returns the table of some runs, or `None` if they have made no call.
    pub(crate) fn of(activity: &Activity) -> Option<Self> {
        let rows: Vec<CallCounts> = CallRow::list(activity).into_iter().map(CallCounts::new).collect();
        let pairs = || rows.iter().flat_map(|row| row.faults.values());
        let calls = Self {
            pairs_tried: pairs().filter(|count| **count > 0).count() as u64,
            pairs_never_tried: pairs().filter(|count| **count == 0).count() as u64,
            is_full: rows.len() >= CALLS_MAX,
            rows,
        };
        (!calls.rows.is_empty()).then_some(calls)
    }

    /// Returns the items of a line that counts the pairs, if there are any. `place` is where the user finds them.
    pub(crate) fn describe(&self, place: &str) -> Option<Vec<String>> {
        let all = self.pairs_tried + self.pairs_never_tried;
        let tried = format!(
            "tried {} of {} of a call and a fault",
            grouped(self.pairs_tried),
            counted(all, "pair")
        );
        let mut items = vec![tried];
        if self.pairs_never_tried > 0 {
            items.push(format!("never tried: {}, {place}", grouped(self.pairs_never_tried)));
        }
        if self.is_full {
            items.push(format!("only {} calls are counted", grouped(CALLS_MAX as u64)));
        }
        (all > 0).then_some(items)
    }

    /// Renders that line for the terminal. With `all`, the pairs that were never tried follow it.
    pub(crate) fn text(&self, all: bool, place: &str, layout: Layout) -> String {
        let Some(items) = self.describe(if all { "as follows" } else { place }) else {
            return String::new();
        };
        let mut text = layout.label("calls", &items);
        for row in self.rows.iter().filter(|_| all) {
            let missing = row.faults.iter().filter(|(_, count)| **count == 0);
            let missing: Vec<&str> = missing.map(|(fault, _)| *fault).collect();
            if !missing.is_empty() {
                let line = format!("{:12}{} ({})\n", "", plain::line(&row.name), missing.join(", "));
                text += &layout.fit(&line, 14);
            }
        }
        text
    }
}

impl CallCounts {
    fn new(row: CallRow) -> Self {
        Self {
            name: row.name,
            made: row.made,
            answers: row.answers.into_iter().collect(),
            faults: row
                .effects
                .iter()
                .map(|(effect, count)| (effect.name(), *count))
                .collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::internal::call::CallEffect;
    use squall_engine::internal::tally::Tally;

    fn tally(names: impl Iterator<Item = String>, kills: u64) -> Tally {
        let mut tally = Tally::default();
        for name in names {
            let row = CallRow {
                name,
                made: 3,
                answers: vec![("200".to_owned(), 2)],
                effects: vec![(CallEffect::Kill, kills), (CallEffect::Hold, 0)],
            };
            row.count(&mut tally.activity);
        }
        tally
    }

    #[test]
    fn a_pair_is_tried_if_any_run_has_struck_it() {
        let mut total = tally(["a", "b"].map(str::to_owned).into_iter(), 0);
        total.merge(&tally(["b".to_owned()].into_iter(), 2));
        let calls = Calls::of(&total.activity).unwrap();
        assert_eq!((calls.pairs_tried, calls.pairs_never_tried), (1, 3));
        assert_eq!((calls.rows[1].made, calls.rows[1].answers["200"]), (6, 4));
        assert!(Calls::of(&Activity::default()).is_none());
    }

    #[test]
    fn a_full_table_does_not_depend_on_the_order_of_the_runs() {
        let runs = [0, 1, 2].map(|run| tally((0..700).map(|it| format!("get {}", it * (run + 1))), run));
        let [forward, backward] = [[0, 1, 2], [2, 1, 0]].map(|order| {
            let mut total = Tally::default();
            for run in order {
                total.merge(&runs[run]);
            }
            total.activity
        });
        assert_eq!(forward, backward);
        let calls = Calls::of(&forward).unwrap();
        assert_eq!((calls.rows.len(), calls.is_full), (CALLS_MAX, true));
        assert_eq!((calls.rows[0].name.as_str(), calls.rows[0].made), ("get 0", 9));
    }
}
