//! A sweep's terminal output: the failures and a short summary, plus tables with `--verbose`.

use crate::counts::Counts;
use crate::cut::UnfinishedRow;
use crate::headline::{headline, headline_of};
use crate::incidents::render_warnings;
use crate::run::{describe_assertions, render_failure};
use crate::sweep::document::{FailureGroup, ScenarioRow, ScenarioSeeds, SweepResult};
use crate::sweep::thin;
use squall_base::plain;
use squall_base::seed::parse_seed;
use squall_base::text::layout::Layout;
use squall_base::text::style::{BAD, DIM};
use squall_base::text::table::Table;
use squall_base::text::{compact, counted, grouped, indented, span, wrapped};
use squall_engine::internal::judge::{Doubt, Judgement};
use squall_search::store::failures;
use squall_search::subject::format_command;
use std::fmt::Write as _;

/// The width of a counter's name and total in a table.
const LABEL_WIDTH: usize = 38;

/// The width of a scenario's column in a table.
const COLUMN_WIDTH: usize = 8;

/// The indentation of a failure's details.
const INDENT: usize = 5;

impl SweepResult {
    /// Renders the result for the terminal. With `all`, includes the coverage of each scenario.
    pub fn text(&self, all: bool, layout: Layout) -> String {
        let mut text = String::new();
        if all {
            text += &self.tables(layout);
        }
        for group in &self.failures {
            text += &group.text(layout);
        }
        for beyond in &self.beyond {
            let seed = beyond.seed.as_deref().unwrap_or_default();
            let _ = writeln!(text, "also found {seed}  {}  {}", beyond.scenario, beyond.signature);
            let _ = writeln!(text, "     replay: {}", beyond.replay.as_deref().unwrap_or_default());
        }
        text.extend(self.unfinished.iter().map(UnfinishedRow::text));
        // A sweep that a failure ended has few runs, and its reader has a failure to attend to.
        if all || self.failures.is_empty() {
            text += &thin::text(&self.thin_coverage, all, layout);
        }
        for missing in &self.missing {
            let _ = writeln!(text, "missing: {missing}");
        }
        text + &layout.fit(&self.verdict_line(), INDENT) + &layout.fit(&self.summary(all, layout), 12)
    }

    /// Renders the verdict, with the reason unless the sweep passed.
    pub(crate) fn verdict_line(&self) -> String {
        let late = match self.interrupted_saving {
            true => format!("; {BAD}INTERRUPTED{BAD:#} while the failures were saved and shrunk"),
            false => String::new(),
        };
        let unfinished = UnfinishedRow::summarize(&self.unfinished);
        format!(
            "{}{}{}{unfinished}{late}\n",
            self.describe_verdict(),
            self.incidents.clause(),
            self.unchecked.clause()
        )
    }

    fn describe_verdict(&self) -> String {
        let more = if self.stopped_early {
            "; stopped early (--max-fail)"
        } else {
            ""
        };
        let runs = counted(self.total.runs, "run");
        let sample = self
            .describe_conformance()
            .map_or_else(String::new, |sample| format!("; {sample}"));
        let reason = match self.judgement {
            Judgement::Passed => {
                let of = counted(self.scenarios.len() as u64, "scenario");
                let twice = match self.total.verified {
                    0 => String::new(),
                    twice => format!(", {} repeated to check determinism", grouped(twice)),
                };
                let left = match self.out_of_time {
                    0 => String::new(),
                    left => format!("; --time was up before {} more", grouped(left)),
                };
                let retried = match self.retried.len() as u64 {
                    0 => String::new(),
                    // The retries may have met them as known failures, and each has said so.
                    count if !self.incidents.clause().is_empty() => {
                        format!("; {} retried", counted(count, "earlier failure"))
                    }
                    count => format!("; a retry did not find {}", counted(count, "earlier failure")),
                };
                format!("{runs} of {of}{twice}{sample}{left}{retried}")
            }
            Judgement::Interrupted(_) => format!("after {runs}, {} failed{sample}", grouped(self.total.failed)),
            Judgement::Inconclusive(Doubt::RunWithoutVerdict) => {
                let is_unsupported = self.failures.iter().any(|group| group.failure.is_unsupported());
                let what = match is_unsupported {
                    true => "did what cannot be simulated",
                    false => "ended without a verdict",
                };
                // In a campaign it may be a retry, which is not among tonight's runs.
                match self.total.failed {
                    0 => format!("{runs}, none failed; a retry {what}{sample}"),
                    some => format!("{} of {runs} {what}{more}{sample}", grouped(some)),
                }
            }
            Judgement::Inconclusive(Doubt::FailedBoot) => format!("a cluster did not boot, after {runs}{sample}"),
            Judgement::Inconclusive(Doubt::Omission) => {
                let omitted: Vec<&str> = self.failures.iter().map(|group| group.failure.rule()).collect();
                format!("{runs}, none failed; not exercised: {}{sample}", omitted.join(", "))
            }
            Judgement::Inconclusive(Doubt::Unfinished) => {
                format!("{runs}, none failed{sample}; a verdict needs more --time")
            }
            Judgement::Inconclusive(_) => format!("{runs}, none failed; the rest is missing{sample}"),
            _ => format!("{}{more}{sample}", self.describe_failures()),
        };
        format!("{} {reason}", headline(self.judgement))
    }

    /// Counts the failures of a sweep that has failed.
    fn describe_failures(&self) -> String {
        let signatures = self.failures.iter().filter(|group| group.seed.is_some()).count() as u64;
        let mut text = format!(
            "{} of {} runs failed",
            grouped(self.total.failed),
            grouped(self.total.runs)
        );
        if signatures > 0 {
            text += &format!(", {}", counted(signatures, "signature"));
        }
        let missed = self.failures.len() as u64 - signatures;
        if missed > 0 {
            text += &format!("; {} never met", counted(missed, "expectation"));
        }
        if !self.known.is_empty() {
            text += &format!(
                "; {} from earlier nights",
                counted(self.known.len() as u64, "open failure")
            );
        }
        text
    }

    /// Renders the summary of all runs.
    fn summary(&self, all: bool, layout: Layout) -> String {
        let (total, time) = (&self.total, &self.time);
        if total.runs == 0 {
            return String::new();
        }
        let rate = time.runs_per_1000_cpu_seconds;
        let simulated = span(u128::from(total.simulated_ms) * 1_000_000);
        let events = format!("{} events", grouped(total.events));
        // A rate can only be computed if the time covers all runs.
        let ran = if time.is_whole {
            let took = match self.is_merged {
                true => span(u128::from(time.cpu_ms) * 1_000_000) + " of CPU time",
                false => span(u128::from(time.wall_ms) * 1_000_000),
            };
            let rate = describe_rate(rate, time.cpu_ms / (total.runs + total.verified));
            vec![format!("{simulated} simulated in {took}"), events, rate]
        } else {
            vec![format!("{simulated} simulated"), events]
        };
        let fired = &total.runs_with_fault;
        let due = fired
            .0
            .iter()
            .filter(|(name, runs)| *runs > 0 || self.due.contains(name));
        let due = due.count() as u64;
        let of = format!("of {} fired", counted_as(due, "class", "classes"));
        let reached = &total.runs_with_situation;
        let situations = format!("of {} reached", reached.0.len());
        let mut text = layout.label("ran", &ran);
        if due > 0 {
            let mut items = coverage_summary(fired, &of);
            let idle = fired
                .0
                .iter()
                .filter(|(name, runs)| *runs == 0 && self.due.contains(name));
            items.extend(name_idle_classes(&idle.map(|(name, _)| *name).collect::<Vec<_>>()));
            text += &layout.label("faults", &items);
        }
        if let Some(calls) = &self.calls {
            text += &calls.text(all, "see report.html", layout);
        }
        for (label, items) in self.describe_account() {
            text += &layout.label(label, &items);
        }
        // Situations that the user has chosen in the logs say much, whatever the workload.
        if !self.has_own_workload || self.has_logs {
            text += &layout.label("situations", &coverage_summary(reached, &situations));
        }
        if let Some(sample) = self.describe_conformance() {
            text += &layout.label(
                "sampled",
                &[format!("{sample}; situations that those checks detect may be missed")],
            );
        }
        if let Some(note) = thin::note(&self.thin_coverage).filter(|_| self.failures.is_empty()) {
            text += &layout.label("coverage", &[note]);
        }
        if let Some(slowest) = self.slowest().filter(|_| self.has_elections && !self.has_own_workload) {
            text += &layout.label("slowest", &[slowest]);
        }
        text.extend(self.figures.iter().map(|figures| figures.text(layout)));
        text + &render_warnings(&self.doubts, layout)
    }

    /// Returns what the verdict rests on, as lines with a label. After a failed run, only the incidents matter.
    pub(super) fn describe_account(&self) -> Vec<(&'static str, Vec<String>)> {
        if self.total.failed > 0 || self.total.runs == 0 {
            return self.incidents.describe();
        }
        let operations = self.operation_kinds.iter().map(|count| {
            format!(
                "{} {} of {}",
                count.kind,
                grouped(count.succeeded),
                grouped(count.tried)
            )
        });
        let mut lines: Vec<(&str, Vec<String>)> = vec![
            (
                "not tested",
                self.not_applied.iter().map(|kind| (*kind).to_owned()).collect(),
            ),
            ("succeeded", operations.collect()),
        ];
        lines.extend(self.incidents.describe());
        lines.extend(describe_assertions(&self.assertions));
        if let Some(outage) = &self.total.outage {
            lines.push(("outage", outage.words()));
        }
        for (demand, count) in [("progress", self.total.progress), ("catch-up", self.total.catch_up)] {
            let Some(count) = count else { continue };
            let tested = format!(
                "tested in {} of {}",
                grouped(count.tested),
                counted(count.demanded, "run")
            );
            lines.push((demand, vec![tested]));
        }
        // A failure would already say so, if chance did not explain it.
        if self.failures.is_empty() {
            let unchecked = self.operation_kinds.iter().filter(|count| count.succeeded == 0);
            let unchecked = unchecked.map(|count| format!("{}, which never succeeded: run more seeds", count.kind));
            let mut unchecked: Vec<String> = unchecked.collect();
            for row in &self.scenarios {
                for (demand, count) in [("progress", row.progress), ("catch-up", row.catch_up)] {
                    if count.is_some_and(|count| count.tested == 0) {
                        unchecked.push(format!("{demand} in {}: run more seeds", row.name));
                    }
                }
            }
            lines.push(("unchecked", unchecked));
        }
        // The tests of a system file take the place of clients.
        let has_only_tests = self.scope.has_processes && !self.scope.has_clients;
        if self.total.operations.unwrap_or(0) == 0 && self.operation_kinds.is_empty() && !has_only_tests {
            lines.push(("clients", vec!["none, so no history was checked".to_owned()]));
        }
        lines.retain(|(_, items)| !items.is_empty());
        lines
    }

    /// The scenario in which a run took longest to recover.
    fn slowest(&self) -> Option<String> {
        let slowest = self
            .scenarios
            .iter()
            .max_by_key(|row| row.slowest_recovery.last())
            .filter(|row| row.slowest_recovery.last() > 0)?;
        let took = counted(slowest.slowest_recovery.last(), "election timeout");
        Some(format!("{}, where a run took {took} to recover", slowest.name))
    }

    fn tables(&self, layout: Layout) -> String {
        let mut text = self.runs_table();
        text += &layout.fit(
            "\nFault classes: in how many runs, and how often, each fired (! : expected, but never did)\n",
            0,
        );
        text += &self.counts_table(|row| (&row.faults, &row.runs_with_fault), layout);
        text += &layout.fit(
            "\nSituations: in how many runs, and how often, each was reached (! : expected, but never was)\n",
            0,
        );
        text += &self.counts_table(|row| (&row.situations, &row.runs_with_situation), layout);
        text.push('\n');
        let time = &self.time;
        if time.is_whole && time.cpu_measured {
            let _ = writeln!(
                text,
                "{DIM}{} of CPU time, summed over threads: {} simulated seconds per CPU second{DIM:#}\n",
                span(u128::from(time.cpu_ms) * 1_000_000),
                grouped(self.total.simulated_ms / time.cpu_ms.max(1)),
            );
        }
        text + &self.risk().map_or_else(String::new, |risk| format!("{risk}\n\n"))
    }

    /// Bounds the failure rate after a passing sweep by the rule of three: if a share p of seeds fails, N runs all pass
    /// with probability (1 - p)^N, which is below 5 % for p ≥ 3/N. Seeds that were used to fix the code say nothing
    /// about others, so the sentence is conditional.
    pub(super) fn risk(&self) -> Option<String> {
        let one_in = self.total.runs.saturating_mul(1_000) / 2_996;
        (self.judgement == Judgement::Passed && one_in > 1).then(|| {
            format!(
                "If these seeds are new to this code, fewer than 1 in {} runs fail, with 95 % confidence.",
                grouped(one_in)
            )
        })
    }

    fn runs_table(&self) -> String {
        let head = ["#", "scenario", "runs", "failed", "twice", "events", "simulated"];
        let of_clients = ["operations", "unknown"].into_iter().filter(|_| self.scope.has_clients);
        let mut table = Table::new(2, head.into_iter().chain(of_clients));
        let total = (self.scenarios.len() > 1).then_some(&self.total);
        for (number, row) in self.scenarios.iter().chain(total).enumerate() {
            let number = if number < self.scenarios.len() {
                (number + 1).to_string()
            } else {
                String::new()
            };
            let counts = [row.runs, row.failed, row.verified, row.events].map(grouped);
            let [runs, failed, verified, events] = counts;
            let simulated = span(u128::from(row.simulated_ms) * 1_000_000);
            let of_clients = row.operations.into_iter().chain(row.unknown_outcomes);
            let cells = [number, row.name.clone(), runs, failed, verified, events, simulated];
            table.row(cells.into_iter().chain(of_clients.map(grouped)));
        }
        table.text()
    }

    /// Renders one row per counter and one numbered column per scenario, after a column with the total number of runs
    /// that hit the counter.
    fn counts_table<'a>(
        &'a self,
        counts: impl Fn(&'a ScenarioRow) -> (&'a Counts, &'a Counts),
        layout: Layout,
    ) -> String {
        let mut text = String::new();
        let columns = (layout.width - LABEL_WIDTH) / COLUMN_WIDTH;
        for (block, rows) in self.scenarios.chunks(columns).enumerate() {
            let numbers = (1..=rows.len()).map(|number| (block * columns + number).to_string());
            let head = [String::new(), "runs".to_owned()];
            let mut table = Table::new(1, head.into_iter().chain(numbers));
            let (_, runs) = counts(&self.total);
            for (name, runs) in &runs.0 {
                let cell = |row: &'a ScenarioRow| match counts(row).0.get(name) {
                    0 if row.runs > 0 && row.musts.iter().any(|must| must == name) => "!".to_owned(),
                    count => compact(count),
                };
                let cells: Vec<String> = rows.iter().map(cell).collect();
                if cells.iter().any(|cell| cell != &compact(0)) {
                    let label = [(*name).to_owned(), compact(*runs)];
                    table.row(label.into_iter().chain(cells));
                }
            }
            text += &table.text();
        }
        text
    }
}

impl FailureGroup {
    /// Names the first failing seed of each other scenario, so that the first cause does not hide a second.
    fn describe_other_runs(&self) -> Option<String> {
        let others = self.seeds.iter().filter(|it| it.scenario != self.scenario);
        let describe = |it: &ScenarioSeeds| {
            let seed = parse_seed(it.seeds.first()?).ok()?;
            Some(format!("{} {seed}", plain::line(&it.scenario)))
        };
        let runs: Vec<String> = others.filter_map(describe).collect();
        (self.names_other_runs && !runs.is_empty())
            .then(|| format!("These scenarios and seeds may have other causes: {}", runs.join(", ")))
    }

    fn text(&self, layout: Layout) -> String {
        let Some(seed) = &self.seed else {
            let message = wrapped(&plain::line(&self.failure.message), layout.width - INDENT).join("\n");
            return format!(
                "{} {}\n{}\n",
                headline_of(&self.failure),
                plain::line(&self.signature),
                indented(&message, INDENT)
            );
        };
        let mut text = render_failure(seed, &self.scenario, &self.failure, layout);
        let mut line = |label: &str, said: &str| text += &indented(&format!("{label:<8}{said}"), INDENT);
        line("runs:", &format!("{} with this signature", grouped(self.count)));
        if let Some(others) = self.describe_other_runs() {
            for part in wrapped(&others, layout.width - INDENT - 8) {
                line("", &part);
            }
        }
        for (index, variant) in self.variants.iter().enumerate() {
            line(if index == 0 { "lines:" } else { "" }, &plain::line(&variant.line));
            line("", &format!("  {}", variant.replay));
        }
        if let Some(size) = &self.size {
            for (index, part) in wrapped(size, layout.width - INDENT - 8).iter().enumerate() {
                line(if index == 0 { "size:" } else { "" }, part);
            }
        }
        if let Some(shrunk) = &self.shrunk {
            line(if shrunk.has_shrunk() { "shrunk:" } else { "saved:" }, &shrunk.text());
        }
        if let Some(folder) = &self.artefacts {
            let files = [("story:", failures::STORY), ("page:", failures::PAGE)];
            for (label, name) in files {
                let path = folder.join(name);
                if path.is_file() {
                    line(label, &path.display().to_string());
                }
            }
            line("more:", &folder.display().to_string());
            // A signal may have left no time for the story, which these commands make from the capsule or the trace.
            if failures::file_of(folder.clone()).is_ok() {
                let folder = folder.display().to_string();
                line("show:", &format_command("explain", &folder));
                line("", &format!("{} --open", format_command("view", &folder)));
            }
        }
        if let Some(replay) = &self.replay {
            line("replay:", replay);
        }
        text + "\n"
    }
}

/// Describes the speed of a sweep by whichever of its two measures is above 1.
fn describe_rate(runs_per_1000_seconds: u64, ms_per_run: u64) -> String {
    let (thousandths, unit) = match runs_per_1000_seconds {
        ..1_000 => (ms_per_run, "CPU seconds per run"),
        rate => (rate, "runs per CPU second"),
    };
    format!("{}.{} {unit}", grouped(thousandths / 1000), thousandths % 1000 / 100)
}

/// Describes how many items occurred, and the one that occurred in the fewest runs.
fn coverage_summary(runs: &Counts, of: &str) -> Vec<String> {
    let all: Vec<_> = runs.0.iter().filter(|(_, runs)| *runs > 0).collect();
    let mut words = vec![format!("{} {of}", all.len())];
    if let Some((name, runs)) = all.iter().min_by_key(|(_, runs)| *runs) {
        words.push(format!("rarest: {name}, in {}", counted(*runs, "run")));
    }
    words
}

/// Names the first few fault classes that were due and never fired, if there are any.
fn name_idle_classes(names: &[&str]) -> Option<String> {
    const SHOWN: usize = 3;
    match names.len() {
        0 => None,
        1..=SHOWN => Some(format!("never: {}", names.join(", "))),
        all => Some(format!("never: {} and {} more", names[..SHOWN].join(", "), all - SHOWN)),
    }
}

fn counted_as(count: u64, one: &str, many: &str) -> String {
    format!("{} {}", grouped(count), if count == 1 { one } else { many })
}

#[cfg(test)]
mod tests {
    use super::describe_rate;

    #[test]
    fn a_slow_sweep_gives_the_time_of_a_run() {
        assert_eq!(describe_rate(40, 25_000), "25.0 CPU seconds per run");
        assert_eq!(describe_rate(2_500, 400), "2.5 runs per CPU second");
    }
}
