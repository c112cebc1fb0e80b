//! Estimates of what nightly testing has yet to find: failures, and *situations* (named states of the cluster).

use crate::campaign::Ledger;
use crate::campaign::risk::{Forecast, Unseen};
use serde::Serialize;
use squall_base::text::grouped;

/// The minimum number of runs for printing estimates.
const RUNS_LEAST: u64 = 30;

/// The estimates for the code of the last night.
#[derive(Debug, Serialize)]
pub struct Outlook {
    /// The probability that the next run finds a new failure; null if there were no runs.
    unseen: Option<Unseen>,
    /// The number of new failures expected from doubling the number of runs.
    forecast: Forecast,
    /// The number of new situations expected from doubling the number of runs.
    situations_forecast: Forecast,
}

impl Outlook {
    /// Computes the estimates from all nights that ran the latest code.
    pub fn of(ledger: &Ledger) -> Self {
        let failures = ledger.seen();
        let situations = ledger.situations_seen();
        Self {
            unseen: failures.unseen(),
            forecast: failures.forecast(failures.runs),
            situations_forecast: situations.forecast(situations.runs),
        }
    }

    /// Returns the estimates as sentences, or nothing if there were too few runs.
    pub fn sentences(&self) -> Vec<String> {
        let Some(unseen) = self.unseen.filter(|_| self.forecast.runs >= RUNS_LEAST) else {
            return Vec::new();
        };
        let chance = match (unseen.one_in, unseen.at_least_one_in) {
            // These are rates, so `at_most_one_in` is the smaller number: the highest rate.
            (Some(one_in), Some(at_least_one_in)) => format!(
                "about one run in {} finds a new failure (with 95 % confidence, one in {} to {})",
                grouped(one_in),
                grouped(unseen.at_most_one_in),
                grouped(at_least_one_in)
            ),
            // The estimate rests on the failures that were seen exactly once. Without any, there is only a bound.
            _ => format!(
                "fewer than one run in {} finds a new failure (with 95 % confidence)",
                grouped(unseen.at_most_one_in)
            ),
        };
        let runs = grouped(self.forecast.runs);
        let failures = interval(self.forecast);
        vec![
            chance,
            format!("{runs} more runs would find {failures} new failures if the code does not change"),
            format!("they would reach {} new situations", interval(self.situations_forecast)),
        ]
    }
}

fn interval(forecast: Forecast) -> String {
    match (forecast.least, forecast.most) {
        (0, most) => format!("at most {most}"),
        (least, most) => format!("{least} to {most}"),
    }
}
