//! How much of a night's testing each scenario gets.

use crate::campaign::Ledger;
use crate::campaign::choice::{self, Reason};
use crate::subject::Subject;
use serde::Serialize;

/// A scenario's share of the night.
#[derive(Clone, Debug, Serialize)]
pub struct Weight {
    /// The scenario's name.
    pub scenario: String,
    /// The weight relative to the other scenarios.
    pub weight: u64,
    /// The reasons for a raised weight.
    pub because: Vec<&'static str>,
}

/// Computes a scenario's weight: the one that the user has given it with `--weight`, or else 1, times a factor for each
/// reason to prefer it that the `ledger` of earlier nights shows, such as a recent failure.
pub fn weigh(ledger: &Ledger, subject: &Subject, user_weights: &[(String, u64)]) -> Weight {
    // If a scenario is given twice, the last weight counts.
    let user_weight = user_weights
        .iter()
        .rev()
        .find(|(name, _)| *name == subject.name)
        .map_or(1, |(_, weight)| *weight);
    // On the first night every scenario is new, so none gets a boost.
    let reasons = if ledger.nights.is_empty() {
        Vec::new()
    } else {
        choice::reasons(ledger, &subject.name)
    };
    Weight {
        scenario: subject.name.clone(),
        weight: reasons.iter().map(|reason| reason.factor()).product::<u64>() * user_weight,
        because: reasons.into_iter().map(Reason::about).collect(),
    }
}
