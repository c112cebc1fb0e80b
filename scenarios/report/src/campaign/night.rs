//! A night's output: the opening lines, and the result as JSON and as text.

use crate::campaign;
use crate::headline::headline;
use crate::retried::describe_status;
use crate::sweep::document::SweepResult;
use serde::Serialize;
use squall_base::text::layout::Layout;
use squall_base::text::style::{BAD, GOOD};
use squall_engine::internal::judge::Judgement;
use squall_search::campaign::{FailureStatus, Night};
use squall_search::commit;
use squall_search::findings::retry::RetryResult;
use squall_search::night::outlook::Outlook;
use squall_search::night::weight::Weight;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// The maximum number of scenarios of equal weight that are listed by name.
const FEW: usize = 4;

/// The JSON output of `squall campaign run`.
#[derive(Debug, Serialize)]
pub struct NightResult<'a> {
    /// `squall-night/1`.
    pub schema: &'static str,
    /// The night's number in the campaign, starting at 1.
    pub night: usize,
    /// The code under test.
    pub code: &'a Night,
    /// `pass`, `fail`, `incomplete` or `interrupted`.
    pub verdict: &'static str,
    /// The process exit code.
    pub exit_code: u8,
    /// The number of scenarios that did not get to run.
    pub waiting: usize,
    /// The weight of each scenario, with reasons.
    pub weights: Vec<Weight>,
    /// The results of retrying the failures of earlier nights.
    pub retried: Vec<RetryResult>,
    /// The signatures first found in this night.
    pub new: Vec<String>,
    /// The signatures of fixed failures that new seeds hit again.
    pub back: Vec<String>,
    /// Failures that are new to the campaign but already in the corpus, as a map from signature to capsule path.
    pub in_corpus: &'a BTreeMap<String, String>,
    /// Estimates of undiscovered failures and situations.
    #[serde(flatten)]
    pub outlook: Outlook,
    /// The combined result of the night's runs.
    pub sweep: &'a SweepResult,
}

/// Returns the lines that are printed before anything runs.
pub fn head(number: usize, code: &Night, weights: &[Weight], layout: Layout) -> String {
    let on = code
        .commit
        .as_deref()
        .map_or_else(String::new, |commit| format!(" on {}", commit::short(commit)));
    let mut alike: BTreeMap<(Reverse<u64>, String), Vec<&str>> = BTreeMap::new();
    for weight in weights {
        let because = (Reverse(weight.weight), weight.because.join(", "));
        alike.entry(because).or_default().push(&weight.scenario);
    }
    let mut text = format!("night {number}{on}");
    if alike.len() > 1 {
        let words = alike.into_iter().map(|((Reverse(weight), because), names)| {
            let names = match names.len() {
                0..=FEW => names.join(", "),
                many => format!("{many} scenarios"),
            };
            let because = if because.is_empty() {
                because
            } else {
                format!(" ({because})")
            };
            format!("{weight} × {names}{because}")
        });
        let words: Vec<String> = words.collect();
        let _ = write!(text, "\n{}", layout.label("weights", &words).trim_end());
    }
    text
}

impl NightResult<'_> {
    /// Renders the result for the terminal. With `all`, includes the coverage of each scenario.
    pub fn text(&self, all: bool, layout: Layout) -> String {
        let mut text = match self.sweep.has_run() {
            true => self.sweep.text(all, layout),
            false => {
                let why = match self.sweep.judgement {
                    Judgement::Interrupted(_) => "before any new seed had ended",
                    _ => "by the retries alone; no new seed was run: the time was up",
                };
                format!("{} {why}\n", headline(self.sweep.judgement))
            }
        };
        if self.waiting > 0 {
            let were = if self.waiting == 1 {
                "1 scenario"
            } else {
                &format!("{} scenarios", self.waiting)
            };
            text += &layout.label(
                "not run",
                &[format!("{were}: the next nights start with the least-run scenarios")],
            );
        }
        if !self.retried.is_empty() {
            let tried = |now: Option<FailureStatus>| self.retried.iter().filter(|tried| tried.now == now).count();
            let all = [
                Some(FailureStatus::Fails),
                Some(FailureStatus::Otherwise),
                Some(FailureStatus::Flaky),
                None,
                Some(FailureStatus::Passes),
            ];
            let counts = all
                .map(|now| (tried(now), now))
                .into_iter()
                .filter(|(count, _)| *count > 0);
            let words: Vec<String> = counts
                .map(|(count, now)| {
                    let style = if now == Some(FailureStatus::Passes) { GOOD } else { BAD };
                    format!(
                        "{style}{count}{style:#} {}",
                        now.map_or("could not be tried", describe_status)
                    )
                })
                .collect();
            text += &layout.label("known", &words);
        }
        if !self.new.is_empty() {
            text += &layout.label("new", &self.new);
        }
        if !self.back.is_empty() {
            text += &layout.label("regressed", &self.back);
        }
        for (signature, capsule) in self.in_corpus {
            text += &layout.label("in corpus", &[signature.clone(), capsule.clone()]);
        }
        text + &campaign::render_outlook(&self.outlook, layout)
    }
}
