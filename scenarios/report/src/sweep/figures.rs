//! What a system's own workload measures in a sweep that has passed.
//!
//! Faults would blur messages and latencies, so the figures are those of one run of each scenario that has none,
//! and of each graded test.

use serde::Serialize;
use squall_base::seed::format_seed;
use squall_base::text::layout::Layout;
use squall_run::run::{RunOptions, find_own_workload, find_sandbox, guarded};
use squall_run::system::own_workload::Figures;
use squall_search::subject::Subject;

/// The figures of one run.
#[derive(Debug, Serialize)]
pub(super) struct RunFigures {
    scenario: String,
    seed: String,
    #[serde(flatten)]
    figures: Figures,
}

impl RunFigures {
    /// Runs `seed` once more and measures it. Returns `None` if the scenario has no figures worth showing.
    pub(super) fn measure(subject: &Subject, seed: u64) -> Option<Self> {
        let own = find_own_workload(&subject.scenario)?;
        // No system in a sandbox has figures, and its run would be made here without the sweep's cap on memory.
        if find_sandbox(&subject.scenario).is_some() {
            return None;
        }
        let is_calm = subject.scenario.faults.is_empty() && subject.scenario.swarm.is_none();
        if !is_calm && own.graded_seeds().is_none() {
            return None;
        }
        Some(Self {
            scenario: subject.scenario.name.clone(),
            seed: format_seed(seed),
            figures: guarded(&subject.scenario, seed, RunOptions::default()).measure(&*own)?,
        })
    }

    pub(super) fn text(&self, layout: Layout) -> String {
        let run = std::iter::once(format!("{}, one run:", self.scenario));
        layout.label(
            "figures",
            &run.chain(self.figures.phrases.iter().cloned()).collect::<Vec<_>>(),
        )
    }
}
