//! Reports thin coverage: expected faults and situations that did not occur, in too few runs for that to be
//! significant.

use serde::Serialize;
use squall_base::text::layout::Layout;
use squall_base::text::{counted, indented, wrapped};
use squall_scenario::scenario::Scenario;
use squall_search::sweep::SweepReport;

/// The maximum number of scenarios listed individually.
const SHOWN_MAX: usize = 8;

/// The maximum number of scenarios listed without `--verbose`.
const FEW: usize = 2;

/// The maximum number of missing items listed per scenario.
const NAMES_MAX: usize = 12;

/// The expected items that did not occur in one scenario's runs.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct ScenarioGaps {
    /// The scenario's name.
    scenario: String,
    /// The number of runs of the scenario.
    runs: u64,
    /// The missing items, each with its expected rate and the number of runs needed to decide.
    missing: Vec<Missing>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct Missing {
    /// A fault class, a situation, or the number of a `[[fault]]`.
    what: String,
    /// The minimum share of runs in which the item is expected.
    rate: String,
    /// The number of runs at which its absence would be a failure.
    enough_runs: u64,
}

impl ScenarioGaps {
    /// Returns an entry for each scenario with missing items.
    pub(super) fn of<'a>(report: &SweepReport, scenarios: impl Iterator<Item = &'a Scenario>) -> Vec<Self> {
        let rows = scenarios.zip(&report.thin).zip(&report.scenarios);
        let thin = rows.filter(|((_, thin), _)| !thin.is_empty());
        let of = |((scenario, thin), tally): (
            (&'a Scenario, &Vec<squall_engine::internal::expectation::MissedGoal>),
            &squall_engine::internal::tally::Tally,
        )| Self {
            scenario: scenario.name.clone(),
            runs: tally.runs,
            missing: thin
                .iter()
                .map(|thin| Missing {
                    what: thin.what.clone(),
                    rate: thin.rate.to_string(),
                    enough_runs: thin.enough,
                })
                .collect(),
        };
        thin.map(of).collect()
    }

    /// Returns the number of runs needed to decide all missing items.
    fn enough(&self) -> u64 {
        self.missing
            .iter()
            .map(|missing| missing.enough_runs)
            .max()
            .unwrap_or(0)
    }

    fn line(&self) -> String {
        let names: Vec<&str> = self
            .missing
            .iter()
            .take(NAMES_MAX)
            .map(|missing| missing.what.as_str())
            .collect();
        let more = match self.missing.len() - names.len() {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        format!(
            "{}: {}{more} did not occur in {}; it takes {} to rule out chance",
            self.scenario,
            names.join(", "),
            counted(self.runs, "run"),
            counted(self.enough(), "run")
        )
    }
}

/// Lists the missing items, if any. More than a few scenarios are listed only with `whole`, since the summary has a
/// note about them.
pub(super) fn text(all: &[ScenarioGaps], whole: bool, layout: Layout) -> String {
    if all.is_empty() || all.len() > FEW && !whole {
        return String::new();
    }
    let mut text = "Thin coverage: expected but not seen, in too few runs to draw a conclusion\n".to_owned();
    for thin in all.iter().take(SHOWN_MAX) {
        text += &indented(&wrapped(&thin.line(), layout.width - 2).join("\n"), 2);
    }
    if all.len() > SHOWN_MAX {
        let enough = all.iter().map(ScenarioGaps::enough).max().unwrap_or(0);
        let more = all.len() - SHOWN_MAX;
        text += &indented(
            &format!(
                "and {more} more scenarios; it takes {} of each to rule out chance",
                counted(enough, "run")
            ),
            2,
        );
    }
    text + "\n"
}

/// Returns a one-line summary, or `None` if nothing is missing.
pub(super) fn note(all: &[ScenarioGaps]) -> Option<String> {
    let missing: usize = all.iter().map(|thin| thin.missing.len()).sum();
    let enough = counted(all.iter().map(ScenarioGaps::enough).max()?, "run");
    Some(match missing {
        1 => format!("thin: 1 expectation not met yet; it takes {enough} to rule out chance"),
        _ => format!("thin: {missing} expectations not met yet; it takes {enough} of each scenario to rule out chance"),
    })
}
