//! The moment at which a failure became inevitable, as JSON and as text.

use serde::Serialize;
use squall_base::text::counted;
use squall_base::text::layout::Layout;
use squall_base::text::style::DIM;
use squall_base::text::table::Table;
use squall_search::forks::{Checkpoint, Forks};
use squall_story::chronicle::Chronicle;
use squall_story::explain::{Sentence, fold_repeats, render_sentences, span};
use std::fmt::Write as _;

/// The maximum number of events shown between those two moments.
const EVENTS_SHOWN_MAX: usize = 12;

/// The JSON output of `squall explain --when`.
#[derive(Debug, Serialize)]
pub struct WhenResult {
    /// `squall-when/1`.
    schema: &'static str,
    signature: String,
    /// The true time of the failure, in nanoseconds.
    failed_at: u64,
    /// The true time at which a future that has not failed is abandoned, in nanoseconds; null if none is.
    until: Option<u64>,
    #[serde(skip)]
    are_faults_varied: bool,
    /// The results of each checkpoint, in time order.
    checkpoints: Vec<Checkpoint>,
    /// The first checkpoint from which every future had the same failure; null if there is none.
    inevitable_from: Option<u64>,
    /// The last checkpoint at which some future avoided the failure; null if there is none.
    avoidable_until: Option<u64>,
    /// The events between those two checkpoints, and the strikes at the requests that were sent between them.
    between: Vec<Sentence>,
    /// Whether the time was up before all futures had been tried.
    incomplete: bool,
}

impl WhenResult {
    /// Builds the result of a search in the run that `chronicle` shows.
    pub fn new(forks: Forks, chronicle: &Chronicle, failed_at: u64) -> Self {
        let mut between = match (forks.avoidable, forks.inevitable) {
            (Some(low), Some(high)) => chronicle.between(low, high),
            _ => Vec::new(),
        };
        for (chosen_at, call) in &forks.strikes {
            if let Some(strike) = chronicle.describe_strike(call, *chosen_at)
                && let Err(place) = between.binary_search_by_key(&strike.seq, |it| it.seq)
            {
                between.insert(place, strike);
            }
        }
        Self {
            schema: "squall-when/1",
            signature: chronicle.footer.verdict.clone(),
            failed_at,
            until: forks.until,
            are_faults_varied: forks.are_faults_varied,
            checkpoints: forks.checkpoints,
            inevitable_from: forks.inevitable,
            avoidable_until: forks.avoidable,
            between,
            incomplete: forks.incomplete,
        }
    }

    /// Renders the result for the terminal.
    pub fn text(&self, layout: Layout) -> String {
        const BAR: u64 = 30;
        let mut table = Table::new(0, ["from", "before the failure", "same", "of", "different"]);
        for one in &self.checkpoints {
            table.row([
                self.format_time(one.t),
                span(self.failed_at - one.t),
                one.same.to_string(),
                one.futures.to_string(),
                one.otherwise.to_string(),
            ]);
        }
        let mut text = format!(
            "{DIM}Each row continues the run at random from one moment until {}.\n{}How many of these futures fail with {}:{DIM:#}\n",
            self.until.map_or_else(|| "its end".to_owned(), |t| self.format_time(t)),
            if self.are_faults_varied {
                "Every other future has no further faults.\n"
            } else {
                ""
            },
            self.signature
        );
        let bars = self
            .checkpoints
            .iter()
            .map(|one| "█".repeat((one.same * BAR / one.futures.max(1)) as usize));
        let rows = table.text();
        for (line, bar) in rows.lines().zip(std::iter::once(String::new()).chain(bars)) {
            let _ = writeln!(text, "  {}", format!("{line}  {bar}").trim_end());
        }
        text.push('\n');
        let find = |t| self.checkpoints.iter().find(|it| Some(it.t) == t);
        match (find(self.avoidable_until), find(self.inevitable_from)) {
            (Some(low), Some(high)) => {
                text += &self.describe_turning_point(low, high);
                let between = fold_repeats(&self.between);
                text += &render_sentences(&between[between.len().saturating_sub(EVENTS_SHOWN_MAX)..], layout);
            }
            (None, Some(high)) if high.t > 0 => {
                let from = self.format_time(high.t);
                _ = writeln!(text, "Inevitable from {from} on, or earlier: {}.", count_failures(high));
            }
            (None, Some(high)) => _ = writeln!(text, "Inevitable from the start: {}.", count_failures(high)),
            _ if self.incomplete => text += "Not inevitable at any checkpoint that was tried.\n",
            _ => text += "Not inevitable at any checkpoint: the failure depends on what happens just before it.\n",
        }
        text
    }

    /// Says what the futures show of the last checkpoint with a way out, and of the one after it.
    fn describe_turning_point(&self, low: &Checkpoint, high: &Checkpoint) -> String {
        let earlier = self.format_time(low.t);
        let from = format!(
            "{} on, {} before the failure",
            self.format_time(high.t),
            span(self.failed_at - high.t)
        );
        let evidence = count_failures(high);
        if low.mostly_fails() {
            let already = count_failures(low);
            return format!(
                "No sharp turning point: at {earlier}, {already} already.\n\
                 From {from}, {evidence}.\n\
                 More futures might find a way out. In between:\n"
            );
        }
        format!("Inevitable from {from}: {evidence}.\nAt {earlier} it could still be avoided. In between:\n")
    }

    fn format_time(&self, t: u64) -> String {
        // The checkpoints before and after a fault are one nanosecond apart.
        if self.are_faults_varied {
            format!("{}.{:09} s", t / 1_000_000_000, t % 1_000_000_000)
        } else {
            format!("{}.{:06} s", t / 1_000_000_000, t % 1_000_000_000 / 1_000)
        }
    }
}

fn count_failures(checkpoint: &Checkpoint) -> String {
    format!(
        "{} of {} failed this way",
        checkpoint.same,
        counted(checkpoint.futures, "future")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the text of a search in which so many of 4 futures fail before the moment at which all 40 do.
    fn conclude(same: u64) -> String {
        let checkpoints = [(1, 4, same), (2, 40, 40)].map(|(t, futures, same)| Checkpoint {
            t,
            futures,
            same,
            otherwise: 0,
        });
        let when = WhenResult {
            schema: "",
            signature: String::new(),
            failed_at: 9,
            until: None,
            are_faults_varied: true,
            checkpoints: checkpoints.into(),
            inevitable_from: Some(2),
            avoidable_until: Some(1),
            between: Vec::new(),
            incomplete: false,
        };
        when.describe_turning_point(&when.checkpoints[0], &when.checkpoints[1])
    }

    #[test]
    fn a_failure_is_called_inevitable_only_after_a_sharp_turn_and_with_the_number_of_futures() {
        let sharp = conclude(1);
        assert!(
            sharp.starts_with("Inevitable") && sharp.contains("40 of 40 futures"),
            "{sharp}"
        );
        let gradual = conclude(3);
        assert!(
            gradual.starts_with("No sharp turning point") && !gradual.contains("Inevitable"),
            "{gradual}"
        );
        assert!(
            gradual.contains("3 of 4 futures") && gradual.contains("40 of 40 futures"),
            "{gradual}"
        );
    }
}
