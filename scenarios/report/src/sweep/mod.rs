//! The result of a sweep: as JSON, as text, as a page and as a CI suite.

mod call_table;
pub mod circumstances;
pub mod document;
mod figures;
mod page;
mod recovery;
mod setup;
pub mod stored;
mod suite;
mod text;
mod thin;

use crate::artifacts;
use crate::sweep::document::{FailureGroup, ScenarioSeeds, SweepResult, VariantRow};
use crate::sweep::figures::RunFigures;
use crate::sweep::stored::SavedFailure;
use squall_base::notices::{Notices, attempt};
use squall_base::seed::format_seed;
use squall_engine::internal::account::describe_size;
use squall_engine::internal::judge::Judgement;
use squall_run::binding;
use squall_search::findings::record::ReplaySpec;
use squall_search::subject::Subject;
use squall_search::sweep::{Group, SweepReport};
use std::path::Path;

/// Writes the results to a directory as JSON and HTML, and reports the page's path.
pub fn write_results(notices: &dyn Notices, out: &Path, result: &SweepResult) {
    let written = attempt(notices, || {
        artifacts::write_results(out, result, || result.page(out), notices)
    });
    if let Some(path) = written {
        notices.notice(&format_args!("report      {}", path.display()));
    }
}

/// Returns the failures of the report's runs, each with the artifacts that `keep` produces.
pub fn list_failures(
    subjects: &[Subject],
    report: &SweepReport,
    keep: impl Fn(&Subject, &Group, u64) -> SavedFailure,
) -> Vec<FailureGroup> {
    let write = |group: &Group| {
        // What the runs as a whole have left out is for the judge to say.
        let seed = group.seed?;
        let subject = &*subjects[group.scenario].with_follow_up(group.follow_up.as_ref());
        let saved = keep(subject, group, seed);
        let seeds = group.seeds().into_iter();
        Some(FailureGroup {
            signature: group.failure.signature.clone(),
            count: group.count,
            scenario: subject.scenario.name.clone(),
            seed: Some(format_seed(seed)),
            seeds: seeds
                .map(|(scenario, seeds)| ScenarioSeeds::new(&subjects[scenario].scenario.name, &seeds))
                .collect(),
            variants: list_variants(subjects, group),
            replay: saved.replay.or_else(|| Some(subject.replay_of(seed, &group.failure))),
            run: ReplaySpec::of(subject),
            failure: group.failure.clone(),
            artefacts: saved.folder,
            shrunk: saved.shrunk,
            size: describe_size(&group.failure.signature, &subject.scenario, &report.scenarios),
            story: saved.story,
            names_other_runs: binding::traits_of(subject.scenario.known.system).declaration.is_some(),
        })
    };
    report.groups.iter().filter_map(write).collect()
}

fn list_variants(subjects: &[Subject], group: &Group) -> Vec<VariantRow> {
    let mut rows = Vec::new();
    for variant in group.list_variants() {
        let subject = &subjects[variant.scenario];
        rows.push(VariantRow {
            line: variant.line.clone(),
            scenario: subject.scenario.name.clone(),
            seed: format_seed(variant.seed),
            replay: subject.replay_of(variant.seed, &group.failure),
        });
    }
    rows
}

impl SweepResult {
    /// Adds the figures of `seed`, which is run once more for them.
    #[must_use]
    pub fn with_figures(mut self, subjects: &[Subject], seed: Option<u64>) -> Self {
        let Some(seed) = seed.filter(|_| self.judgement == Judgement::Passed) else {
            return self;
        };
        let swept = subjects.iter().zip(&self.scenarios).filter(|(_, row)| row.runs > 0);
        self.figures = swept
            .filter_map(|(subject, _)| RunFigures::measure(subject, seed))
            .collect();
        self
    }
}
