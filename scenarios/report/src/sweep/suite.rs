//! The result of a sweep as a suite of test cases, for JUnit, Markdown and GitHub.

use crate::ci::{Case, CaseFailure, Remark, Suite};
use crate::sweep::document::SweepResult;
use squall_base::program;
use squall_base::text::layout::Layout;
use squall_base::text::style::strip_str;
use squall_base::text::{counted, grouped};
use squall_engine::internal::judge::Judgement;
use squall_search::subject::Subject;

impl SweepResult {
    fn is_inconclusive(&self) -> bool {
        matches!(self.judgement, Judgement::Inconclusive(_))
    }

    /// Returns the case that stands for the runs that were not made, if there are any.
    fn describe_rest(&self) -> Option<Case> {
        const REST: &str = "the rest of the sweep";
        match self.judgement {
            _ if !self.missing.is_empty() => Some(Case::of_rest(REST, "missing", self.missing.join("; "))),
            Judgement::Interrupted(_) => Some(Case::of_interruption(REST)),
            _ => None,
        }
    }

    /// Returns whether a scenario has a failure, or an unfinished run that counts as an error.
    fn has_failed_case(&self, scenario: &str) -> bool {
        let is_cut_off = self.is_inconclusive() && self.unfinished.iter().any(|row| row.scenario == scenario);
        is_cut_off || self.failures.iter().any(|group| group.scenario == scenario)
    }

    /// Renders the lines of the terminal's summary that say what was tested, left out and excused.
    fn render_account(&self) -> String {
        let mut text = String::new();
        if let Some(calls) = self.calls.as_ref().filter(|_| self.total.failed == 0) {
            text += &calls.text(false, "see report.html", Layout::PLAIN);
        }
        for (label, items) in self.describe_account() {
            text += &Layout::PLAIN.label(label, &items);
        }
        strip_str(&text).to_string()
    }

    /// Builds the CI suite: one case per failure signature, and one for each scenario that has none of those.
    pub fn suite(&self, subjects: &[Subject]) -> Suite {
        let file = |name: &str| {
            subjects
                .iter()
                .find(|one| one.scenario.name == name)
                .and_then(Subject::file)
        };
        let others = self
            .scenarios
            .iter()
            .filter(|row| !self.has_failed_case(&row.name))
            .map(|row| {
                let runs = counted(row.runs, "run");
                let (extent, remark) = match (row.runs, row.failed) {
                    (0, _) => (runs, Some(Remark::NotRun)),
                    (_, 0) => (runs, None),
                    (_, failed) => (
                        format!("{} of {runs}", grouped(failed)),
                        Some(Remark::FailedLikeAnother),
                    ),
                };
                Case {
                    scenario: row.name.clone(),
                    file: file(&row.name),
                    extent,
                    remark,
                    ..Case::default()
                }
            });
        let failures = self.failures.iter().chain(&self.known).map(|group| Case {
            scenario: group.scenario.clone(),
            file: file(&group.scenario),
            extent: grouped(group.count),
            failed: Some(CaseFailure {
                failure: group.failure.clone(),
                seed: group.seed.clone(),
                replay: group.replay.clone(),
                artefacts: group.artefacts.as_ref().map(|path| path.display().to_string()),
                story: None,
            }),
            ..Case::default()
        });
        let mut cases: Vec<Case> = others.chain(failures).collect();
        // A scenario with several cases has its time on the first, so that the times add up.
        for (row, time) in self.scenarios.iter().zip(&self.scenario_times) {
            if let Some(case) = cases.iter_mut().find(|case| row.runs > 0 && case.scenario == row.name) {
                *case.time.get_or_insert_default() += *time;
            }
        }
        cases.extend(self.unfinished.iter().map(|row| row.case(self.is_inconclusive())));
        cases.extend(self.describe_rest());
        Suite {
            account: self.render_account(),
            of: "scenario",
            code: self.code.clone().into_lazy(),
            name: program::named("squall sweep"),
            verdict: strip_str(self.verdict_line().trim_end()).to_string()
                + &self.incidents.describe_for_ci(&self.doubts),
            cases,
        }
    }
}
