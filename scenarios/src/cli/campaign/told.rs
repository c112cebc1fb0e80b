//! What a night says: before it begins, in the end as a document, and in words.

use super::outlook::Outlook;
use crate::campaign::choice::{self, Reason};
use crate::campaign::{Ledger, Night, Now};
use crate::cli::commit;
use crate::cli::output::{BAD, GOOD, labelled};
use crate::cli::subject::Subject;
use crate::cli::sweep::SweepResult;
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write;

/// So many scenarios of one weight are named.
const FEW: usize = 4;

/// The document of `squall campaign run`.
#[derive(Debug, Serialize)]
pub struct NightResult<'a> {
    /// `squall-night/1`.
    pub schema: &'static str,
    /// Which night of the campaign, from 1 on.
    pub night: usize,
    /// The code that it ran.
    pub code: &'a Night,
    /// The exit code.
    pub exit_code: u8,
    /// How many scenarios had no turn.
    pub waiting: usize,
    /// How much each scenario got, and why.
    pub weights: Vec<Weight>,
    /// What became of the failures of earlier nights.
    pub retried: Vec<Tried>,
    /// The signatures that no night before had.
    pub new: Vec<String>,
    /// Those that had been mended, and that new seeds have shown again.
    pub back: Vec<String>,
    /// Those that no night before had, but that a capsule of the corpus shows: signature and file.
    pub in_corpus: &'a BTreeMap<String, String>,
    /// What no run has shown yet.
    #[serde(flatten)]
    pub outlook: Outlook,
    /// What the runs came to.
    pub sweep: &'a SweepResult,
}

/// How much of the night a scenario gets.
#[derive(Clone, Debug, Serialize)]
pub struct Weight {
    /// The scenario.
    pub scenario: String,
    /// Its weight.
    pub weight: u64,
    /// Why it has more than others.
    pub because: Vec<&'static str>,
}

/// A failure that was tried again.
#[derive(Debug, Serialize)]
pub struct Tried {
    /// Which.
    pub signature: String,
    /// What became of it; null if it could not be tried.
    pub now: Option<Now>,
    /// The line that tries it again.
    pub replay: String,
    /// Why it could not be tried.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
}

/// How much of a night a scenario gets; `own` is what the user says.
pub fn weight(ledger: &Ledger, subject: &Subject, own: &[(String, u64)]) -> Weight {
    let own = own
        .iter()
        .rev()
        .find(|(name, _)| *name == subject.name)
        .map_or(1, |(_, weight)| *weight);
    // Where all are new, none is.
    let reasons = if ledger.nights.is_empty() {
        Vec::new()
    } else {
        choice::reasons(ledger, &subject.name)
    };
    Weight {
        scenario: subject.name.clone(),
        weight: reasons.iter().map(|reason| reason.factor()).product::<u64>() * own,
        because: reasons.into_iter().map(Reason::about).collect(),
    }
}

/// What is said before anything runs.
pub fn head(number: usize, code: &Night, weights: &[Weight]) -> String {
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
        let _ = write!(text, "\n{}", labelled("weights", &words).trim_end());
    }
    text
}

/// What has become of a failure, in words.
pub fn said(now: Now) -> &'static str {
    match now {
        Now::Fails => "still fails",
        Now::Passes => "passes now",
        Now::Otherwise => "fails in another way now",
        Now::Flaky => "ended otherwise with the same build: not deterministic",
    }
}

impl NightResult<'_> {
    /// For a person; with `all`, what came about in each scenario too.
    pub fn text(&self, all: bool) -> String {
        let mut text = match self.sweep.has_run() {
            true => self.sweep.text(all),
            false => "no new seed was run: the time was up\n".to_owned(),
        };
        if self.waiting > 0 {
            let were = if self.waiting == 1 {
                "1 scenario"
            } else {
                &format!("{} scenarios", self.waiting)
            };
            text += &labelled(
                "no turn",
                &[format!("{were}: the next nights begin with what has run least")],
            );
        }
        if !self.retried.is_empty() {
            let tried = |now: Option<Now>| self.retried.iter().filter(|tried| tried.now == now).count();
            let all = [
                Some(Now::Fails),
                Some(Now::Otherwise),
                Some(Now::Flaky),
                None,
                Some(Now::Passes),
            ];
            let counts = all
                .map(|now| (tried(now), now))
                .into_iter()
                .filter(|(count, _)| *count > 0);
            let words: Vec<String> = counts
                .map(|(count, now)| {
                    let style = if now == Some(Now::Passes) { GOOD } else { BAD };
                    format!("{style}{count}{style:#} {}", now.map_or("could not be tried", said))
                })
                .collect();
            text += &labelled("known", &words);
        }
        if !self.new.is_empty() {
            text += &labelled("new", &self.new);
        }
        if !self.back.is_empty() {
            text += &labelled("back again", &self.back);
        }
        for (signature, capsule) in self.in_corpus {
            text += &labelled("in corpus", &[signature.clone(), capsule.clone()]);
        }
        text + &self.outlook.text()
    }
}
