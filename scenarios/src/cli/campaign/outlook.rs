//! What a campaign says of failures that no run has shown, and of situations that no run has reached.

use crate::campaign::Ledger;
use crate::campaign::risk::{Forecast, Unseen};
use crate::cli::output::{grouped, labelled};
use serde::Serialize;

/// Nothing is said after fewer runs.
const RUNS_LEAST: u64 = 30;

/// The estimates for the code of the last night.
#[derive(Debug, Serialize)]
pub struct Outlook {
    /// How likely the next run shows a failure that none has shown; null if there was no run.
    unseen: Option<Unseen>,
    /// How many such failures as many runs again would show.
    forecast: Forecast,
    /// How many situations they would reach for the first time.
    situations_forecast: Forecast,
}

impl Outlook {
    /// Estimates from all nights on that code.
    pub fn of(ledger: &Ledger) -> Self {
        let (failures, situations) = (ledger.seen(), ledger.situations_seen());
        Self {
            unseen: failures.unseen(),
            forecast: failures.forecast(failures.runs),
            situations_forecast: situations.forecast(situations.runs),
        }
    }

    /// The estimates in words; none after too few runs.
    pub fn sentences(&self) -> Vec<String> {
        let Some(unseen) = self.unseen.filter(|_| self.forecast.runs >= RUNS_LEAST) else {
            return Vec::new();
        };
        let chance = match (unseen.one_in, unseen.at_least_one_in) {
            (Some(one_in), Some(least)) => format!(
                "about one run in {} shows a failure that none has shown (with 95 % confidence, one in {} to {})",
                grouped(one_in),
                grouped(unseen.at_most_one_in),
                grouped(least)
            ),
            _ => format!(
                "fewer than one run in {} shows a failure that none has shown (with 95 % confidence)",
                grouped(unseen.at_most_one_in)
            ),
        };
        let (runs, failures) = (grouped(self.forecast.runs), interval(self.forecast));
        vec![
            chance,
            format!("{runs} more runs would show {failures} such, if the code stays as it is"),
            format!(
                "they would reach {} situations that none has reached",
                interval(self.situations_forecast)
            ),
        ]
    }

    /// The lines for a terminal.
    pub fn text(&self) -> String {
        match self.sentences().as_slice() {
            [] => String::new(),
            sentences => labelled("unseen", sentences),
        }
    }
}

fn interval(forecast: Forecast) -> String {
    match (forecast.least, forecast.most) {
        (0, most) => format!("at most {most}"),
        (least, most) => format!("{least} to {most}"),
    }
}
