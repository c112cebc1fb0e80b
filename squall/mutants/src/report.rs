//! The report: a table by file, and every survivor with its manually determined reason.

use std::collections::BTreeMap;
use std::fmt::Write;

use anyhow::Result;
use serde::Deserialize;

use crate::trials::{Outcome, Trial};

/// A reviewer's explanation for a survivor.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reason {
    /// The mutated function.
    function: String,
    /// The change, exactly as printed in the report.
    change: String,
    class: Class,
    /// A one-sentence justification.
    because: String,
}

/// Why a mutant survives.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Class {
    /// No run can distinguish the mutant from the original.
    Equivalent,
    /// The mutant is only slower or sends more messages.
    Performance,
    /// The mutant is wrong, and the harness does not notice.
    Missed,
}

#[derive(Deserialize)]
struct Reasons {
    #[serde(default)]
    survivor: Vec<Reason>,
}

/// Loads the explanations from `survivors.toml`.
///
/// # Errors
/// Fails if the file is malformed.
pub fn reasons() -> Result<Vec<Reason>> {
    let reasons: Reasons = toml::from_str(include_str!("../survivors.toml"))?;
    Ok(reasons.survivor)
}

/// The outcome counts for one file.
#[derive(Clone, Copy, Default)]
struct Row {
    tried: usize,
    killed: usize,
    survived: usize,
    unreached: usize,
}

impl Row {
    fn add(&mut self, outcome: &Outcome) {
        self.tried += 1;
        match outcome {
            Outcome::Killed { .. } => self.killed += 1,
            Outcome::Survived { .. } => self.survived += 1,
            Outcome::Unreached => self.unreached += 1,
        }
    }

    fn line(self, name: &str) -> String {
        let Self {
            tried,
            killed,
            survived,
            unreached,
        } = self;
        format!("| {name} | {tried} | {killed} | {survived} | {unreached} |\n")
    }
}

/// Renders the report as Markdown.
pub fn of(trials: &[Trial], reasons: &[Reason]) -> String {
    let (mut files, mut total) = (BTreeMap::<&str, Row>::new(), Row::default());
    for trial in trials {
        files.entry(&trial.mutant.file).or_default().add(&trial.outcome);
        total.add(&trial.outcome);
    }
    let mut text = "| file | mutants | killed | survived | not reached |\n|---|--:|--:|--:|--:|\n".to_owned();
    files.into_iter().for_each(|(name, row)| text += &row.line(name));
    text += &total.line("**all**");
    let mut seconds: Vec<f64> = trials
        .iter()
        .filter_map(|trial| match trial.outcome {
            Outcome::Killed { seconds, .. } => Some(seconds),
            _ => None,
        })
        .collect();
    seconds.sort_by(f64::total_cmp);
    if let (Some(median), Some(most)) = (seconds.get(seconds.len() / 2), seconds.last()) {
        let _ = writeln!(
            text,
            "\nHalf of the killed ones died within {median:.1} s, the last after {most:.1} s."
        );
    }
    let survivors: Vec<&Trial> = trials
        .iter()
        .filter(|trial| matches!(trial.outcome, Outcome::Survived { .. }))
        .collect();
    let reason = |trial: &Trial| {
        reasons
            .iter()
            .find(|reason| reason.function == trial.mutant.function && reason.change == trial.mutant.change)
    };
    for (class, title) in [
        (Some(Class::Missed), "Missed"),
        (None, "Not yet looked at"),
        (Some(Class::Performance), "Only slower"),
        (Some(Class::Equivalent), "Equivalent"),
    ] {
        let of_class = survivors
            .iter()
            .filter(|trial| reason(trial).map(|reason| reason.class) == class);
        let lines: Vec<String> = of_class
            .map(|trial| {
                let mutant = &trial.mutant;
                let because = reason(trial)
                    .map(|reason| format!(": {}", reason.because))
                    .unwrap_or_default();
                format!(
                    "- {}:{} `{}` {}{because}\n",
                    mutant.file, mutant.line, mutant.function, mutant.change
                )
            })
            .collect();
        if !lines.is_empty() {
            let _ = write!(text, "\n## {title}: {}\n\n{}", lines.len(), lines.concat());
        }
    }
    text
}
