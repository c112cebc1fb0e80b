//! `report.html`: a sweep's report for desktop, mobile and print. It is a single file with no scripts and no network
//! requests.

use crate::counts::Counts;
use crate::html::{POLICY, STYLE, describe_names, escape, pair_map};
use crate::sweep::document::{FailureGroup, ScenarioRow, SweepResult};
use crate::sweep::{call_table, recovery};
use simulator::FaultClass;
use squall_base::text::style::strip_str;
use squall_base::text::{counted, grouped, span};
use squall_engine::internal::judge::Judgement;
use squall_run::situations::Situation;
use squall_search::store::failures;
use std::fmt::Write as _;
use std::io::Read as _;
use std::path::Path;

/// The maximum numbers of scenarios per table and of failures. The rest are in `results.json`.
const ROWS_MAX: usize = 500;

const FAILURES_MAX: usize = 100;

/// The maximum size of an embedded story, in bytes.
const STORY_MAX: u64 = 100 << 10;

/// Stands between the message of the run that was found and the story of the shrunk one.
const OTHER_RUN: &str = "<p class=\"soft\">The message above is from the original run. This is the story of a shrunk \
                         run that fails in the same way, whose nodes and numbers may differ.</p>";

/// The legend of [`shade`].
const SHADES: &str = "<span class=\"h1\"></span>any<span class=\"h2\"></span>5 %<span class=\"h3\"></span>25 %\
                      <span class=\"h4\"></span>60 %<span class=\"h5\"></span>95 %";

impl SweepResult {
    /// Renders the page, with links relative to the directory `out`.
    pub(super) fn page(&self, out: &Path) -> String {
        let verdict = self.verdict_line();
        let verdict = escape(strip_str(verdict.trim_end()).to_string().as_str());
        let mood = if self.judgement == Judgement::Passed {
            "good"
        } else {
            "bad"
        };
        let mut page = format!(
            "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n\
             <title>{verdict} · Squall</title>\n<style>{STYLE}</style>\n\
             <h1 class=\"{mood}\">{verdict}</h1>\n<p class=\"soft\">{}</p>\n",
            escape(&self.code.to_string())
        );
        page.extend(
            self.missing
                .iter()
                .map(|missing| format!("<p class=\"bad\">Missing: {}</p>\n", escape(missing))),
        );
        let fewest_runs = self.scenarios.iter().map(|row| row.runs).min();
        page += &self.setup.render(fewest_runs.unwrap_or(0));
        page += &self.numbers();
        for (label, items) in self.describe_account() {
            page += &format!("<p class=\"soft\">{label}: {}</p>\n", escape(&items.join(", ")));
        }
        for warning in &self.doubts {
            page += &format!("<p class=\"bad\">Warning: {}</p>\n", escape(warning));
        }
        page += &self
            .risk()
            .map_or_else(String::new, |risk| format!("<p class=\"soft\">{risk}</p>\n"));
        page += &self.failed(out);
        page += &self.known(out);
        page.extend(self.calls.as_ref().map(call_table::render));
        page += &recovery::render(&self.total.recoveries, self.scope, self.recovery_unit);
        page += &self.compared();
        page += &self.faults();
        page += &self.situations();
        page + &pair_map(&self.pairs, &|name| self.scope.has_situation(name)) + "</html>\n"
    }

    fn numbers(&self) -> String {
        let (total, time) = (&self.total, &self.time);
        let numbers = [
            ("runs", grouped(total.runs)),
            ("failed", grouped(total.failed)),
            ("run twice and compared", grouped(total.verified)),
            ("events", grouped(total.events)),
            ("simulated", span(u128::from(total.simulated_ms) * 1_000_000)),
        ];
        let operations = total.operations.map(|count| ("client operations", grouped(count)));
        let took = [
            (
                if self.is_merged { "longest shard" } else { "took" },
                span(u128::from(time.wall_ms) * 1_000_000),
            ),
            ("CPU time", span(u128::from(time.cpu_ms) * 1_000_000)),
        ];
        let took = took.into_iter().filter(|_| time.is_whole);
        let mut page = "<dl>".to_owned();
        for (name, number) in numbers.into_iter().chain(operations).chain(took) {
            let _ = write!(page, "<div><dt>{name}</dt><dd>{number}</dd></div>");
        }
        page + "</dl>\n"
    }

    fn failed(&self, out: &Path) -> String {
        if self.failures.is_empty() {
            return String::new();
        }
        let mut page = "<h2>What failed</h2>\n".to_owned();
        let shown = self.failures.iter().take(FAILURES_MAX);
        page.extend(shown.map(|group| group.article(out)));
        page + &left_out(self.failures.len(), FAILURES_MAX, "signatures")
    }

    /// Renders the failures of a campaign's earlier nights that still fail.
    fn known(&self, out: &Path) -> String {
        if self.known.is_empty() {
            return String::new();
        }
        let mut page = "<h2>What failed before, and still does</h2>\n".to_owned();
        let shown = self.known.iter().take(FAILURES_MAX);
        page.extend(shown.map(|group| group.article(out)));
        page + &left_out(self.known.len(), FAILURES_MAX, "failures")
    }

    /// Renders the situations that no run has reached, and then the others, each with its meaning.
    fn situations(&self) -> String {
        let all = &self.total.runs_with_situation.0;
        if all.is_empty() {
            return String::new();
        }
        let describe = |name: &'static str| (name, Situation::from_name(name).map_or("", Situation::about));
        let list = |is_reached: bool| {
            let chosen = all.iter().filter(|(_, runs)| (*runs > 0) == is_reached);
            describe_names(chosen.map(|(name, _)| describe(name)))
        };
        let reached = all.iter().filter(|(_, runs)| *runs > 0).count();
        let mut page = format!("<h2>Situations</h2>\n<p>{reached} of {} reached.</p>\n", all.len());
        if reached < all.len() {
            let _ = writeln!(
                page,
                "<details open><summary class=\"bad\">Never reached: {}</summary>{}</details>",
                all.len() - reached,
                list(false)
            );
        }
        if reached > 0 {
            let _ = writeln!(
                page,
                "<details><summary>Reached: {reached}</summary>{}</details>",
                list(true)
            );
        }
        page + &self.heat("was reached", |row| (&row.runs_with_situation, &row.situations))
    }

    /// Renders the classes of faults that have fired or were due, each with its meaning.
    fn faults(&self) -> String {
        let mut page = String::new();
        for (heading, open, has_fired) in [("Never fired", " open", false), ("Fired", "", true)] {
            let mut classes = FaultClass::ALL.to_vec();
            classes.retain(|class| match self.total.faults.get(class.name()) {
                0 => !has_fired && self.due.contains(class.name()),
                _ => has_fired,
            });
            if !classes.is_empty() {
                let names = describe_names(classes.iter().map(|class| (class.name(), class.about())));
                let count = classes.len();
                let _ = writeln!(
                    page,
                    "<details{open}><summary>{heading}: {count}</summary>{names}</details>"
                );
            }
        }
        page += &self.heat("fired", |row| (&row.runs_with_fault, &row.faults));
        if page.is_empty() {
            return page;
        }
        format!("<h2>Fault classes</h2>\n{page}")
    }

    fn compared(&self) -> String {
        let mut head = vec!["runs", "failed", "events", "simulated"];
        if self.scope.has_clients {
            head.extend(["operations", "of unknown outcome"]);
        }
        head.push("slowest recovery");
        let mut page = "<h2>Scenarios</h2>\n<div class=\"wide\"><table><thead><tr><th>scenario</th>".to_owned();
        page.extend(head.iter().map(|name| format!("<th>{name}</th>")));
        page += "</tr></thead>\n";
        for row in self.scenarios.iter().take(ROWS_MAX) {
            let slowest = match row.slowest {
                0 => "–".to_owned(),
                thousandths => self.recovery_unit.describe(thousandths),
            };
            let mut cells = vec![
                grouped(row.runs),
                grouped(row.failed),
                grouped(row.events),
                span(u128::from(row.simulated_ms) * 1_000_000),
            ];
            cells.extend(row.operations.into_iter().chain(row.unknown_outcomes).map(grouped));
            cells.push(slowest);
            let mood = if row.failed > 0 { " class=\"bad\"" } else { "" };
            let _ = write!(page, "<tr><th{mood}>{}</th>", escape(&row.name));
            page.extend(cells.iter().map(|cell| format!("<td>{cell}</td>")));
            page += "</tr>\n";
        }
        page + "</table></div>\n" + &left_out(self.scenarios.len(), ROWS_MAX, "scenarios")
    }

    /// Renders a heat map by scenario. For each item, `counts` returns the number of runs with it and its total count.
    fn heat<'a>(&'a self, verb: &str, counts: impl Fn(&'a ScenarioRow) -> (&'a Counts, &'a Counts)) -> String {
        let all = &counts(&self.total).0.0;
        let is_told = |name: &str, runs: u64| {
            runs > 0
                || self
                    .scenarios
                    .iter()
                    .any(|row| row.musts.iter().any(|must| must == name))
        };
        let told = all.iter().filter(|(name, runs)| is_told(name, *runs));
        let columns: Vec<&str> = told.map(|(name, _)| *name).collect();
        if columns.is_empty() {
            return String::new();
        }
        let mut page = format!(
            "<p class=\"soft key\">The share of a scenario's runs in which each {verb}:{SHADES}\
             <span class=\"never\"></span>expected, but never seen</p>\n<div class=\"wide\"><table class=\"heat\"><thead><tr><th>scenario</th>"
        );
        page.extend(columns.iter().map(|name| format!("<th>{}</th>", escape(name))));
        page += "</tr></thead>\n";
        for row in self.scenarios.iter().take(ROWS_MAX) {
            let (runs, times) = counts(row);
            let _ = write!(page, "<tr><th>{}</th>", escape(&row.name));
            for &name in &columns {
                let (with, times) = (runs.get(name), times.get(name));
                let must = row.runs > 0 && row.musts.iter().any(|must| must == name);
                let (name, all) = (escape(name), counted(row.runs, "run"));
                page += &match (with, must) {
                    (0, false) => "<td></td>".to_owned(),
                    (0, true) => format!("<td class=\"never\" title=\"{name}: never in {all}\"></td>"),
                    _ => format!(
                        "<td class=\"h{}\" title=\"{name}: in {with} of {all}, {}\"></td>",
                        shade(with, row.runs),
                        counted(times, "time")
                    ),
                };
            }
            page += "</tr>\n";
        }
        page + "</table></div>\n"
    }
}

impl FailureGroup {
    fn article(&self, out: &Path) -> String {
        let seed = self.seed.as_deref().unwrap_or("(whole sweep)");
        let mut page = format!(
            "<article><h3>{}</h3>\n<p>{}</p>\n<p class=\"soft\">{}, seed {seed}{}</p>\n",
            escape(&self.signature),
            escape(&self.failure.message),
            escape(&self.scenario),
            match self.count {
                0 => String::new(),
                1 => "; one run failed this way".to_owned(),
                count => format!("; {} runs failed this way", grouped(count)),
            }
        );
        if let Some(replay) = &self.replay {
            let _ = writeln!(page, "<pre>{}</pre>", escape(replay));
        }
        for other in &self.failure.others {
            let (signature, message) = (escape(&other.signature), escape(&other.message));
            let _ = writeln!(page, "<p>Also <code>{signature}</code>: {message}</p>");
        }
        if !self.variants.is_empty() {
            page += "<p>The lines of these runs differ in a number, so they may show different bugs:</p>\n";
        }
        for variant in &self.variants {
            let _ = writeln!(
                page,
                "<pre>{}\n  {}</pre>",
                escape(&variant.line),
                escape(&variant.replay)
            );
        }
        if let Some(folder) = &self.artefacts {
            // The page is next to the `failures` directory.
            let linked = folder.strip_prefix(out).unwrap_or(folder);
            let files = [
                (failures::PAGE, "view"),
                ("capsule.json", "the shrunk run"),
                (failures::SHRUNK_HISTORY, "the shrunk history"),
                ("trace.jsonl.zst", "the original trace"),
                ("history.jsonl", "the original history"),
                ("summary.md", "summary"),
            ];
            let links = files.into_iter().filter(|(name, _)| folder.join(name).is_file());
            let links = links.map(|(name, about)| {
                let path = linked.join(name).display().to_string();
                format!("<a href=\"{}\">{about}</a>", escape(&path))
            });
            let _ = writeln!(page, "<p>{}</p>", links.collect::<Vec<_>>().join(" · "));
            // The story of a shard or of an earlier night is only a file, whose heading says which run it tells.
            let quoted = || story(&folder.join(failures::STORY)).map(|text| format!("<pre>{}</pre>", escape(&text)));
            let told = self.story.as_ref();
            let html = told
                .map(|it| it.html.clone())
                .filter(|html| html.len() as u64 <= STORY_MAX);
            if let Some(html) = html.or_else(quoted) {
                let (which, note) = if told.is_some_and(|it| it.is_shrunk) {
                    (" in the shrunk run", OTHER_RUN)
                } else {
                    ("", "")
                };
                let _ = writeln!(
                    page,
                    "<details open><summary>How it happened{which}</summary>{note}{html}</details>"
                );
            }
        }
        page + "</article>\n"
    }
}

/// Reads a story file. Returns `None` if it is missing or not text.
fn story(path: &Path) -> Option<String> {
    let mut story = Vec::new();
    let file = std::fs::File::open(path).ok()?;
    file.take(STORY_MAX).read_to_end(&mut story).ok()?;
    Some(String::from_utf8_lossy(&story).into_owned())
}

/// Returns a shade from 1 (any run at all) to 5 (nearly all runs).
fn shade(with: u64, runs: u64) -> usize {
    const FROM_PERCENT: [u64; 4] = [5, 25, 60, 95];
    1 + FROM_PERCENT
        .iter()
        .filter(|percent| with * 100 >= *percent * runs)
        .count()
}

fn left_out(all: usize, shown: usize, what: &str) -> String {
    if all <= shown {
        return String::new();
    }
    format!(
        "<p class=\"soft\">{} more {what} are in results.json.</p>\n",
        grouped((all - shown) as u64)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_base::text::layout::Layout;
    use squall_engine::internal::tally::Tally;
    use squall_run::situations::Situations;
    use squall_search::subject::Loader;
    use squall_search::sweep::SweepReport;

    /// A system may reach situations that it has not declared, and then each scenario lists only those that it reached.
    #[test]
    fn scenarios_may_list_different_situations() {
        raft_kv::known();
        let names = ["calm", "storm"].map(str::to_owned);
        let subjects = Loader::new(squall_run::run::registry::default())
            .load_all(&names)
            .unwrap_or_else(|_| panic!("they are built in"));
        let tally = |situation| {
            let mut situations = Situations::default();
            situations.reached(situation, 1);
            Tally {
                runs: 1,
                situations,
                runs_with_situation: situations,
                ..Tally::default()
            }
        };
        let report = SweepReport {
            scenarios: vec![tally(Situation::SplitVote), tally(Situation::LeaderElected)],
            ..SweepReport::default()
        };
        let result = SweepResult::new(
            &subjects,
            &report,
            Vec::new(),
            crate::sweep::circumstances::Circumstances::new(squall_engine::internal::judge::Policy::Particular, 1),
        );
        let page = result.page(Path::new("nowhere"));
        let row = |name: &str| {
            let start = format!("<tr><th>{name}</th>");
            page.lines().rfind(|line| line.starts_with(&start)).unwrap().to_owned()
        };
        assert!(row("calm").contains("split-vote: in 1 of 1") && !row("calm").contains("leader-elected: in"));
        assert!(row("storm").contains("leader-elected: in 1 of 1") && !row("storm").contains("split-vote: in"));
        assert!(result.text(true, Layout::PLAIN).contains("split-vote"));
    }

    #[test]
    fn a_shade_grows_with_the_share_of_runs() {
        assert_eq!([1, 5, 25, 60, 95, 100].map(|with| shade(with, 100)), [1, 2, 3, 4, 5, 5]);
        assert_eq!(shade(1, 1_000_000), 1);
    }
}
